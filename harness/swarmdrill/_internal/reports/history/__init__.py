"""Build the `history` report: an index of stored runs, a grid of their results, and its HTML and JSON output."""
