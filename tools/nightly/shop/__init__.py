"""Drills examples/shop and plausible mistakes in it."""
