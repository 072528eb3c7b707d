"""Weak consistency levels of registers, based on which write each read returns."""
