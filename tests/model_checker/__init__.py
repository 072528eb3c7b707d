"""Tests of the model checker, the catalogue and `follow`."""
