"""What a restore came to, and why a procedure is not good."""
