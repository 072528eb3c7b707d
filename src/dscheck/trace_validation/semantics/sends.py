"""Matches the messages that a log says were sent with those that the model has sent.

A log may show a send in a later record than its step. So each node has a list of the unshown messages of its
last step.

    record                                    unshown messages of s1
    s1 times out                              RequestVote to s2, RequestVote to s3    (`note_sends`)
    s1 sends a RequestVote to s2              RequestVote to s3                       (`show_send`)
    s1 sends a RequestVote to s2              a mismatch                              (`explain_unsent`)

The lists depend on the behaviour, so they are cells of the state. A message belongs to its `src`, or else to
the actor.
"""

from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from dscheck.trace_validation.semantics.execution import Context, Execution
from dscheck.trace_validation.semantics.matching import describe, find_difference
from dscheck.trace_validation.semantics.mismatch import Mismatch, Stage, explain_missing_message
from dscheck.trace_validation.semantics.state import Cells, State

if TYPE_CHECKING:
    from dscheck.checker.notation.messages import Message
    from dscheck.checker.notation.nodes import Node
    from dscheck.trace_validation.readings import Facts

_UNSHOWN: Final = "unshown"
"""The cell `(_UNSHOWN, node)` holds the messages of the node's last step that the log has not shown yet."""


def list_senders(run: Execution, actor: Node | None) -> list[Node | None]:
    """Return the node of a step, and the other nodes in whose name it has sent messages."""
    return list(dict.fromkeys([actor, *(message.src or actor for message in run.sent)]))


def note_sends(run: Execution, actor: Node | None) -> None:
    """Replace the actor's unshown messages with those of this step.

    A message that the step sent in another node's name is added to that node's list. That node has taken no
    new step, so it keeps its earlier messages.
    """
    if run.get((_UNSHOWN, actor)):
        run.delta[_UNSHOWN, actor] = ()
    for message in run.sent:
        cell = _UNSHOWN, message.src or actor
        run.delta[cell] = (*(run.get(cell) or ()), message)


def list_unshown(context: Context, delta: Cells, senders: Iterable[Node | None]) -> list[Message]:
    view = Execution(context, delta)
    return [message for sender in senders for message in view.get((_UNSHOWN, sender)) or ()]


def forget_sends(context: Context, state: State) -> State:
    cells = [(_UNSHOWN, sender) for sender in (None, *context.model.layout.nodes)]
    shown = {cell: () for cell in cells if context.base.get(state, cell)}
    return replace(state, delta={**state.delta, **shown})


def show_send(context: Context, delta: Cells, pattern: Facts, senders: Sequence[Node | None]) -> bool:
    """Remove a logged message from the unshown ones of some sender. Return whether there was one."""
    view = Execution(context, delta)
    for sender in senders:
        sent: Sequence[Message] = view.get((_UNSHOWN, sender)) or ()
        for index, message in enumerate(sent):
            if find_difference(message, pattern) is None:
                delta[_UNSHOWN, sender] = (*sent[:index], *sent[index + 1 :])
                return True
    return False


def explain_unsent(subject: str, pattern: Facts, unshown: Sequence[Message]) -> Mismatch:
    """Describe a logged message that a step does not send. `subject` begins the sentence."""
    text = f"{subject} sends no {describe(pattern)}" + ("" if unshown else ", and nothing else")
    return replace(explain_missing_message(pattern, unshown, text), stage=Stage.SENDS)
