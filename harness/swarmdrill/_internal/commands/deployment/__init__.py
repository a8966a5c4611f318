"""Learn a drill's stacks, data and probes from what its `deploy` steps deploy."""
