"""Subcommands that examine backups."""
