"""Tests of proofs for any number of nodes."""
