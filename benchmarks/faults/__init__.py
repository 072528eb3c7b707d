"""Puts known faults into the source, one at a time, and reports the first tier of tests that catches each."""
