"""Read the databases of a drill, and write to them while it runs."""
