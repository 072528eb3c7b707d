"""Tests of reading and checking histories."""
