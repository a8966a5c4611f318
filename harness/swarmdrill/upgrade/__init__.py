"""A Docker upgrade drilled before it is done: what it costs, what it breaks, and whether there is a way back."""
