"""What each machine was at each moment of a scenario, and the pictures of that: its timeline, and the logs."""
