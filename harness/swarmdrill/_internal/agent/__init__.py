"""The program that reads and writes databases on a node, with one adapter for each engine.

It is copied to the nodes, so it uses only relative imports and the standard library of Python 3.9.
"""
