"""Puts known faults into the engine, one at a time, and reports the first tier of tests that catches each.

Quick tests were written for these faults, so it shows only whether a new selection of tests has lost one.
"""
