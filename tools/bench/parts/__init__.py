"""The benchmarks. Each module's `measure` runs one round in a scratch directory, and raises if a drill goes wrong."""
