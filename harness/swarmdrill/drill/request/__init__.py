"""What the user asks for: his drill, and the stacks that it deploys."""
