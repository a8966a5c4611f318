"""Cause faults around the user's backup, and record what the procedure does."""
