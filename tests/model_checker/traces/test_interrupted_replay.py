"""A replay decides nothing from a search of its own that Ctrl-C has cut short."""

import signal

import pytest

from dscheck import Model, action, recoverable, var
from dscheck.checker.rules.system import System
from dscheck.checker.traces.liveness import _finds_goal_nearby, _is_goal_unreachable


class Dial(Model):
    level: int = var(0)

    @action
    def turn(self):
        if self.level == 2:
            signal.raise_signal(signal.SIGINT)
        self.level = (self.level + 1) % 6

    @recoverable
    def is_high(self):
        return self.level == 5


@pytest.mark.parametrize("search", [_finds_goal_nearby, _is_goal_unreachable])
def test_the_search_for_a_goal_passes_on_an_interrupt(search):
    system = System(Dial())
    [tree] = system.trees("recoverable")
    with pytest.raises(KeyboardInterrupt):
        search(system, tree, system.initial[0])
