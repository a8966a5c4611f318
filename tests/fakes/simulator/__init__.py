"""A simulated swarm on which the product's real clusters, machines and procedures run, on a fake clock.

Start reading at `simulation.Simulation`. An unknown command raises `client.NotSimulated` and is recorded in
`Simulation.unknown_commands`, so no answer is accidental. Docker's messages come from docs/docker-behaviour.md and
tools/runs.
"""
