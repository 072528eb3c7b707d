"""The models of `python -m benchmarks.rewrites`."""
