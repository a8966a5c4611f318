"""Bring the images of a drill from this host to the nodes."""
