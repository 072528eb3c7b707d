"""Deterministic schedulers for threads and asyncio tasks, and the replacements for locks and clocks."""
