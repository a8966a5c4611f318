"""Model SwarmKit's Raft without a lab: parse election logs, and predict a restore's outcomes."""
