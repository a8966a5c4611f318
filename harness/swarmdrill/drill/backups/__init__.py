"""What the user's backups left behind, and what is wrong with it."""
