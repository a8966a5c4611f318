"""Split a run into shards or a batch of drills, and merge their results."""
