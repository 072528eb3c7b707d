"""Benchmarks of speed and detection. `python -m benchmarks` makes the run that docs/benchmarks.md reports."""
