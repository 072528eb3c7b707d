"""Compares models as people write them with the same states written for speed."""
