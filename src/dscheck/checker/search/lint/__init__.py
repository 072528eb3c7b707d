"""Warnings about probable mistakes in a model, which let its properties hold without saying what was meant.

`mistakes` runs all checks.
"""
