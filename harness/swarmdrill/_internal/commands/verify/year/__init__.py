"""The page that shows a year of `verify --drill`."""
