"""Simulate SwarmKit's Raft to estimate the odds of a restore's outcomes, and plot them."""
