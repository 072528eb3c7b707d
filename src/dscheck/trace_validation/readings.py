"""The types with which a mapping describes the records of a log for `follow`.

For the line `s1 got a vote from s2 in term 3`, a mapping might return:

    Reading(node="s1", receives={"type": "Vote", "src": "s2"}, after={"term": 3})

That means: s1 handles some `Vote` from s2, and afterwards its variable `term` is 3.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from dscheck.common.errors import DscheckError

Facts = Mapping[str, Any]
"""Logged values by name: of variables, of arguments, or of the fields of a message."""


class LogError(DscheckError):
    """A log cannot be read, or a record or its reading does not make sense for the model."""

    is_located = False
    """Whether the message starts with the place in the log."""


@dataclass(slots=True)
class Reading:
    """One possible meaning of a record: at most one step of the model, and facts about it.

    Whatever a reading leaves open may have any value. docs/reference/readings.md describes
    how values are compared.
    """

    action: str | None = None
    """The name of an action, handler or fault, or a step as traces print it."""
    args: Sequence[Any] | Facts = ()
    """The step's first arguments (`...` for an unknown one), or some of them by name."""
    node: Any = None
    """The node whose variables the facts name. The default is the step's node."""
    choices: Sequence[Any] | Facts = ()
    """The results of the step's first calls of `choose`, which picks one of several options.

    They may also be given by name: `{"peer": "s2"}` is the result of `peer = choose(...)`.
    """
    receives: Facts | Sequence[Facts] | None = None
    """The `type` and known fields of the message that the step receives; a list for a batch."""
    sends: Facts | Sequence[Facts] = ()
    """Messages that this step, or else the node's last step, has sent."""
    before: Facts | None = None
    """Values of variables before the step."""
    after: Facts | None = None
    """Values of variables after the step."""
    assign: Facts | None = None
    """Values that variables get from the log, before anything else. They are not checked."""
    clock: Mapping[Any, int] | None = None
    """The event's vector clock, if the lines of the log are not in causal order."""
    previous: Reading | None = None
    """A reading that comes first; see `then`."""

    def then(self, following: Reading) -> Reading:
        """Return the reading of a record that stands for this step and then another.

        The result is `following`, with the earlier steps in its chain of `previous` readings. So
        `a.then(b.then(c))` is c, whose previous is b, whose previous is a.
        """
        previous = self.then(following.previous) if following.previous else self
        return replace(following, previous=previous, clock=following.clock or self.clock)


class Start:
    """Returned by a mapping if the log needs other parameters: ``Start(nodes=5)``.

    The model is created again, and the log is followed from its first line. If the model has these values
    already, the record is passed over.
    """

    def __init__(self, **params: Any) -> None:
        self.params = params
