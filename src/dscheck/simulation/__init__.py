"""Deterministic simulation of node programs that speak Maelstrom's protocol."""
