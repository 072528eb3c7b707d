"""The mapping from the events that etcd's raft traces (build tag `with_tla`) to the steps of `etcd_raft`.

`dscheck follow etcd_raft LOG` calls `read_event` for each record. An event has the server's id (`nid`), the
name of what happened, and the server's state. For example:

    {"nid": "1", "name": "BecomeLeader", "role": "StateLeader", "log": 3, "conf": [["1", "2", "3"], []],
     "state": {"term": 2, "vote": "1", "commit": 3}}

becomes the step `become_leader(s1)`, after which s1 must have that role, term, vote, last index and commit
index.

`read_event` returns one of these:

* A `Reading`: a step, with the values that variables must have `before` and `after` it. Without a step, it
  only checks values, or sets them with `assign`. `a.then(b)` is one reading after the other.
* A list of readings, if the event is ambiguous. `follow` tries each. An empty list skips the record.
* A `Start`, which starts again with other parameters, such as more servers.
* None, for an unknown record.

A *Ready* is the step in which a server writes its state to disk, and then sends the messages in its outbox.
"""

from dataclasses import dataclass
from functools import reduce
from typing import Any

from dscheck import DscheckError, Model, Node, Reading, Start, mapping

_STEPS = {"BecomeCandidate": "campaign", "BecomeLeader": "become_leader", "Commit": "advance_commit"}
"""The events that are exactly one step, with its action."""
_ROLES = {"StateFollower": "follower", "StatePreCandidate": "follower", "StateCandidate": "candidate"}
"""The roles in the model, apart from the leader. It has no pre-candidates."""
_FIELDS = {
    "MsgVote": {"log_term": "logTerm", "index": "index"},
    "MsgVoteResp": {"reject": "reject"},
    "MsgApp": {"index": "index", "log_term": "logTerm", "len(entries)": "entries", "commit": "commit"},
    "MsgAppResp": {"index": "index", "reject": "reject"},
    "MsgHeartbeat": {"commit": "commit"},
    "MsgHeartbeatResp": {},
    "MsgSnap": {"index": "entries"},
}
"""For each message: its fields in the model, and their names in the log."""
_MAX_SMALL_ID = 64


@dataclass
class _Notes:
    """What the earlier events have shown about one server."""

    node: Node
    previous: Any = None
    """Its last event."""
    has_started: bool = False
    """Whether it has done more than bootstrap."""
    is_restarting: bool = False
    has_pre_voted: bool = False
    conf: Any = None
    """Its last configuration, as logged: the ids of the voters and of the outgoing voters."""
    sent: int = 0
    """The number of messages since its last Ready."""


class _TooFewServersError(Exception):
    """The log has more servers than the model. The argument is the number needed."""


class _Servers(dict[str, _Notes]):
    """The notes by id. A small id is the server's number; others are numbered as they appear."""

    def __init__(self, nodes: list[Node]) -> None:
        self._nodes = nodes

    def __missing__(self, name: str) -> _Notes:
        number = int(name) if int(name) <= _MAX_SMALL_ID else len(self) + 1
        if number > len(self._nodes):
            raise _TooFewServersError(number)
        return self.setdefault(name, _Notes(self._nodes[number - 1]))


@mapping
def read_event(model: Model, record: Any, notes: dict[str, Any]) -> Reading | list[Reading] | Start | None:
    """Read a record of etcd's trace logger. Other records of the same logger are skipped."""
    event = record.get("event", record)
    if not isinstance(event, dict) or "nid" not in event:
        return [] if "level" in record else None
    if not model.params["extensions"]:
        return Start(extensions=True)
    servers = notes.get("servers") or notes.setdefault("servers", _Servers(model.all(Node)))
    try:
        own = servers[event["nid"]]  # the notes on the server that logged the event
        preparation = _read_configuration(event, own, servers)
        readings = _read_step(model, event, own, servers)
    except _TooFewServersError as error:
        return Start(nodes=error.args[0])
    own.previous = event
    if preparation and isinstance(readings, list):
        return [preparation.then(reading) for reading in readings] or [preparation]
    return readings


def _read_configuration(event: Any, own: _Notes, servers: _Servers) -> Reading | None:
    """Return what has happened without an event: a change of voters, or the start of a pre-vote."""
    reading = None
    if event["conf"] != own.conf and event["name"] not in ("InitState", "ApplyConfChange"):
        voters, outgoing = (frozenset(servers[name].node for name in names) for names in event["conf"])
        own.conf, reading = (
            event["conf"],
            Reading(node=own.node, assign={"voters": voters, "outgoing": outgoing}),
        )
    if event["role"] == "StatePreCandidate":
        own.has_pre_voted = True
        if own.previous and own.previous["role"] == "StateCandidate":
            step_down = Reading("step_down", [own.node])
            return reading.then(step_down) if reading else step_down
    return reading


def _read_step(model: Model, event: Any, own: _Notes, servers: _Servers) -> list[Reading] | Start | None:
    """Return the possible readings of an event."""
    s, name, state = own.node, event["name"], event["state"]
    facts = {  # the server's variables, as the event shows them
        "term": state["term"],
        "role": _ROLES.get(event["role"], "leader"),
        "vote": None if state["vote"] == "0" else servers[state["vote"]].node,
        "last": event["log"],
        "commit": state["commit"],
    }
    # A server bootstraps in term 1, so a later term shows that it has started.
    own.has_started |= bool(own.previous) and not own.is_restarting and facts["term"] > 1
    if name in ("InitState", "ApplyConfChange", "BecomeFollower"):
        return (
            _read_state_change(event, own, facts) if own.has_started else _read_bootstrap(event, own, facts)
        )
    own.has_started |= name != "Ready"
    all_sent = {"len(outbox)": own.sent}  # the log has shown every message in the outbox
    if name in _STEPS:
        return [Reading(_STEPS[name], [s], node=s, before=all_sent, after=facts)]
    if name == "Ready":
        own.sent = 0
        return [Reading("ready", [s], node=s, before=facts | all_sent)]
    if name in ("Replicate", "ChangeConf"):  # the step follows, with the leader's message to itself
        return [Reading(node=s, before=facts | all_sent)]
    if not name.startswith(("Send", "Receive")):
        return None
    m = event["msg"]
    message = {
        "type": m["type"],
        "src": servers[m["from"]].node,
        "dst": servers[m["to"]].node,
        "term": m["term"],
    }
    for field, logged in _FIELDS[m["type"]].items():
        message[field] = m[logged]
    if name.startswith("Receive"):
        return [Reading(node=s, receives=message, before=facts | all_sent)]
    facts[f"outbox[{own.sent}]"] = message
    own.sent += 1
    return _read_send(model, message, own, facts, all_sent)


def _read_send(
    model: Model, m: dict[str, Any], own: _Notes, facts: dict[str, Any], before: dict[str, Any]
) -> list[Reading] | Start:
    """Read a send as a step of its own, or else as a message that the previous step has put in the outbox."""

    def step(name: str, *args: Node, **choices: int) -> Reading:
        return Reading(
            name, [own.node, *args], node=own.node, choices=choices or (), before=before, after=facts
        )

    match m["type"]:
        case "MsgVote" | "MsgVoteResp" if m["type"] == "MsgVote" or m["dst"] is own.node:
            return [step("request_vote", m["dst"])]
        case "MsgApp":
            return [step("send_append", m["dst"], index=m["index"], count=m["len(entries)"])]
        case "MsgHeartbeat":
            return [step("send_heartbeat", m["dst"])]
        case "MsgSnap":
            return [step("send_snapshot", m["dst"], index=m["index"])]
        case "MsgAppResp" if m["dst"] is own.node:  # a leader acknowledges its own new entries
            count = m["index"] - own.previous["log"]
            # If the proposal exceeds the model's `batch`, start again with ample room.
            return (
                Start(batch=16 * count) if count > model.params["batch"] else [step("propose", count=count)]
            )
        case "MsgAppResp" if not m["index"] and not m["reject"]:  # perhaps it only reports its term
            return [Reading(node=own.node, before=facts), step("report_term", m["dst"])]
        case "MsgVoteResp":
            del facts["vote"]  # etcd logs the response before it records the vote
    return [Reading(node=own.node, before=facts)]


def _read_state_change(event: Any, own: _Notes, facts: dict[str, Any]) -> list[Reading]:
    """Read a restart, a change of configuration, or a change to the role of follower."""
    s = own.node
    if event["name"] == "InitState":  # logged before the hard state is loaded
        own.sent, own.is_restarting = 0, True
        return [Reading("restart", [s], after={"last": facts["last"]})]
    if event["name"] == "ApplyConfChange":  # the next event shows the new voters
        return []
    if own.is_restarting:
        own.is_restarting = False
        return [Reading(node=s, before=facts)]
    # Either the message that it has just received made it a follower, or it steps down in a separate step.
    in_a_receipt = Reading(node=s, before={"term": facts["term"], "role": facts["role"]})
    readings = [in_a_receipt, Reading("step_down", [s], after=facts)]
    # The model has no pre-vote messages, so a term learned from one is reached by `learn_term` steps.
    if own.has_pre_voted and (gap := facts["term"] - own.previous["state"]["term"]) > 0:
        steps = [Reading("learn_term", [s]) for _ in range(gap - 1)]
        readings.append(reduce(Reading.then, [*steps, Reading("learn_term", [s], after=facts)]))
    return readings


def _read_bootstrap(event: Any, own: _Notes, facts: dict[str, Any]) -> list[Reading]:
    """Take the first state of a server from the log. Its entries are of term 1."""
    if facts["term"] > 1:
        raise DscheckError(
            f"{own.node} starts in term {facts['term']}; the log must begin with a new cluster"
        )
    values = {**facts, "terms": ((1, 1),) if facts["last"] else ()}
    own.is_restarting |= event["name"] == "InitState"
    if own.is_restarting and event["name"] == "BecomeFollower":
        own.is_restarting = False
        values["disk"] = tuple(values[name] for name in ("term", "vote", "terms", "last", "commit"))
    return [Reading(node=own.node, assign=values)]
