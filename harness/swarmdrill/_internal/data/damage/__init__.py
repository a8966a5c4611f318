"""Damage data in place, and record what such a disaster has added."""
