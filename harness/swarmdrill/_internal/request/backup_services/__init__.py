"""Recognise the services of a stack that take backups, and read their settings."""
