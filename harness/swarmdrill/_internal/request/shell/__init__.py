"""Read shell scripts without running them, to guess what a step needs from its machine."""
