"""Tests of @process.

    programs.py    writes random processes
    oracle.py      runs one as a real generator, and compares each step with the state graph

In `tests/`, `python -m model_checker.processes FIRST_SEED COUNT` compares more of them.
"""
