"""Report which claims (public statements about Swarm) held in the stored runs, as HTML, JSON and Markdown."""
