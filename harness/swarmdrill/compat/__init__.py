"""Keeps released import paths working. It is loaded only when one of them is used."""
