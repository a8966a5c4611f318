"""Run the operator's own upgrade procedure without waiting or repairing for it, and judge what was seen."""
