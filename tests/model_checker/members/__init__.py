"""Tests that member choices change no result, on generated models with a collection of messages.

generator.py writes a model for each seed. comparison.py searches it in each mode, with and without member
choices, and compares the results with each other and with the oracle's. In `tests/`:

    python -m model_checker.members 0 300 default resume     disagreements for 300 seeds in these modes
    python -m model_checker.members --show 17                a seed's model
"""
