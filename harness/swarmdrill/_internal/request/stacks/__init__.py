"""Interpret the user's stacks without a lab: what they need, and what a lab has to substitute."""
