"""A bundle: all that set-up would download, in one file, for a computer without a network."""
