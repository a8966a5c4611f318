"""Test the container route as an ordinary user, on a machine that has only Docker, git and make."""
