"""Weak consistency levels of replicated sets, based on which additions are visible to each read."""
