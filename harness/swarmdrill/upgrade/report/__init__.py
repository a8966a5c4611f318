"""An upgrade for people: its plan before, its page afterwards."""
