"""Run random sequences of operator actions, and compare the results with the Raft model (property-based testing)."""
