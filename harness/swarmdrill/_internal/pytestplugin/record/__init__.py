"""Record a scenario run: each scenario's results, samples of its machines and facts about the host, redacted."""
