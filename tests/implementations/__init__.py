"""Tests of `follow`, `conform` and the tests of Python code, which use both checkers."""
