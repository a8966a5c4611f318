"""Restore a user's own backup somewhere safe, and say what came back."""
