"""Provide what only scenarios use: probes, planted faults, deliberately wrong steps and random sequences."""
