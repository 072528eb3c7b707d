"""Tests of @process.

    programs.py            writes random processes
    oracle.py              runs one as a real generator, and compares each step with the state graph
    event_loop_oracle.py   writes random coroutines, and compares their outcomes with asyncio's

In `tests/`, `python -m model_checker.processes FIRST_SEED COUNT` compares more of them.
"""
