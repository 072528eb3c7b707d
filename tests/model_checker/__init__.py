"""Tests of the model checker and the catalogue."""
