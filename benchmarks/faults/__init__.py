"""Puts known faults into the engine, one at a time, and reports the first tier of tests that catches each."""
