"""Draws what a seed runs: its size, its calls, and the rules by which it gets faults.

In reading order:

    shapes    the size of the run
    plan      its calls
    rules     fault rules, which `execution/rounds.py` follows during the run
    styles    the combinations of rules from which a seed draws
    catch_up  the one style whose faults are drawn in advance
    points/   aims the faults of an application instead, in most runs
"""
