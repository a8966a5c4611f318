"""The machines of a drill as a user's procedure finds them, and what is done to them."""
