"""Measure how many planted bugs in the verdict code the unit tests catch (`make mutation`)."""
