"""Tests of `conforms`, and of the runs that cover a model."""
