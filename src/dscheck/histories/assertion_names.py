"""The names of assertions in a history. The client program needs them, and should not import NumPy."""

from typing import Final

ASSERTIONS: Final = "assertions"
"""The level at which no assertion of a test run fails, and the data type of calls that only those check."""

REACHED_ASSERTIONS: Final = "reached_assertions"
"""The hint with the number of assertions that a test run has reached."""

ASSERTION_DOUBTS: Final = "assertion_doubts"
"""The hint with the reasons why a run's assertions alone cannot show that it is correct."""
