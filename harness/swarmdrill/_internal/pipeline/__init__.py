"""Provide the stages of a drill: deploy, back up, cause the disaster, restore, wait and measure."""
