"""Checks that a model depends only on its state, which the reuse of footprints assumes."""
