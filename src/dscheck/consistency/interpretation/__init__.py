"""The stage between reading and checking: it decides what the operations mean. `passes.py` has its steps."""
