"""Measure the comparison of nights in `verify --drill` on simulated years: `python -m simulated_years`."""
