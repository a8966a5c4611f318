"""Prepare a drill's machines, and run steps and disasters on them."""
