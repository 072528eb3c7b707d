"""Tests of the search for races in Python code."""
