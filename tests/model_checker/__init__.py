"""Tests of the model checker, the catalogue, `follow` and `conform`."""
