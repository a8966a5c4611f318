"""Draft a drill for the backup services that the stacks already have."""
