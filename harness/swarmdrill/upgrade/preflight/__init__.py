"""What can be known before anything is upgraded: of a lab, of a swarm that runs, or of its backup."""
