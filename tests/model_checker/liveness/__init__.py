"""Liveness tests, including published specifications with the state counts and verdicts of TLC."""
