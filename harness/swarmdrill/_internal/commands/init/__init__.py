"""Write a first drill.yaml for `swarmdrill init`."""
