"""Proofs for all sizes: `python -m benchmarks.proofs`."""
