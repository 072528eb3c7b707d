"""`raise_on_interrupt`: raises KeyboardInterrupt after a search or proof has handled Ctrl-C."""

from collections.abc import Callable

from dscheck.checker.search.outcome import ModelOutcome
from dscheck.common.interrupts import reraise_interrupt


def raise_if_interrupted[Outcome: ModelOutcome](run: Callable[[], Outcome]) -> Outcome:
    """Call `run`, and raise KeyboardInterrupt afterwards if it was interrupted other than by a limit."""
    return reraise_interrupt(run, lambda outcome: outcome.stop == "interrupted")
