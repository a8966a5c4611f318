"""Runs whole `swarmdrill` commands on the simulation, from the command line to the exit status."""
