"""What is asked all the while in a drill, and what that adds up to."""
