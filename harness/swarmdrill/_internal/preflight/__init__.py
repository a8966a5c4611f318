"""Check a request without a lab: what `--check` reports, and what stops a drill before it boots."""
