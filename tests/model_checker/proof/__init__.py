"""Tests of inductive proofs, including a comparison with brute force."""
