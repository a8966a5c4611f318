"""Read the data while a restore runs, before the application can change it."""
