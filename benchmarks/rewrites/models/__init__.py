"""The models of `python -m benchmarks.rewrites.by_hand`."""
