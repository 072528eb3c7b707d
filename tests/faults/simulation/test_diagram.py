"""The sequence diagram of a run: what it shows, highlights and leaves out."""

from __future__ import annotations

import json
import re
from dataclasses import replace
from typing import get_args
from xml.etree.ElementTree import Element, fromstring

import pytest

from dscheck.harness.environment import Fault
from dscheck.harness.plan import MILLISECOND, SECOND, CallStep, FaultStep
from dscheck.simulation.execution.workloads import find_workload
from dscheck.simulation.machines.machine import Chunk
from dscheck.simulation.trace import Failure, Fate, Message, Run
from dscheck.simulation.verdict.checking import check_run
from dscheck.simulation.verdict.diagram import draw_sequence_diagram
from dscheck.simulation.verdict.diagram.selection import MAX_EVENTS
from faults.simulation.fake_machines import Echo, FakeHost, Json


class ForwardsOnce(Echo):
    def on_topology(self, message: Json) -> None:
        self.reply(message)

    def on_broadcast(self, message: Json) -> None:
        self.on_gossip(message)
        for peer in self.peers:
            self.send(peer, "gossip", message=message["body"]["message"])
        self.reply(message)

    def on_gossip(self, message: Json) -> None:
        self.machine.disk.add(message["body"]["message"])

    def on_read(self, message: Json) -> None:
        self.reply(message, messages=sorted(self.machine.disk))


@pytest.fixture(scope="module")
def failed_run() -> Run:
    calls = [CallStep((1 + number) * 50 * MILLISECOND, "n0", number) for number in range(10)]
    partition = FaultStep(0, "partition", SECOND, ("n1",))
    return FakeHost(ForwardsOnce).run(partition, *calls, workload="broadcast")


def draw_with_witness(run: Run) -> Element:
    verification = check_run(run, find_workload("broadcast")).verification
    return fromstring(f"<body>{draw_sequence_diagram(run, verification)}</body>")


def draw(messages: list[Message], **fields) -> Element:
    run = replace(
        FakeHost(Echo).run(),
        messages=messages,
        start_time=0,
        recovery_time=SECOND,
        simulated_time=SECOND,
        **fields,
    )
    return fromstring(f"<body>{draw_sequence_diagram(run, None)}</body>")


def make_message(time: int, sender="n0", receiver="n1", fate: Fate = "delivered", **body) -> Message:
    line = json.dumps({"src": sender, "dest": receiver, "body": {"type": "ping", **body}})
    return Message(sender, receiver, line.encode(), time, time + 1, fate)


def find_all(root: Element, css_class: str) -> list[Element]:
    return [element for element in root.iter() if css_class in element.get("class", "").split()]


def list_notes(root: Element, css_class: str = "stripe") -> list[str]:
    return [note.text for row in find_all(root, css_class) for note in find_all(row, "remark")]


def list_witness_types(root: Element) -> list[str]:
    return [note.split()[5] for note in list_notes(root, "witness")]


@pytest.mark.slow
def test_witness_is_highlighted_and_linked(failed_run: Run) -> None:
    diagram = draw_with_witness(failed_run)
    assert list_witness_types(diagram) == ["broadcast", "broadcast_ok", "read", "read_ok"]
    assert re.match(r"line \d+: n1 → c", list_notes(diagram, "witness")[-1])
    assert diagram.find("p/a").get("href") == "#" + find_all(diagram, "witness")[0].get("id")


def test_lost_messages_are_inside_the_band_of_their_partition(failed_run: Run) -> None:
    diagram = draw_with_witness(failed_run)
    (band,) = find_all(diagram, "partitioned")
    rows = [row.find("rect") for row in find_all(diagram, "stripe") if find_all(row, "cross")]
    assert rows
    assert all(0 < float(row.get("y")) - float(band.get("y")) < float(band.get("height")) for row in rows)


@pytest.mark.slow
def test_long_run_keeps_its_witness_and_counts_the_rest(failed_run: Run) -> None:
    noise = [make_message(index * 5 * MILLISECOND, type=f"type{index}") for index in range(2000)]
    run = replace(failed_run, messages=[*failed_run.messages, *noise])
    diagram = draw_with_witness(run)
    assert list_witness_types(diagram) == ["broadcast", "broadcast_ok", "read", "read_ok"]
    assert len(list_notes(diagram, "fault")) == 2
    assert len(list_notes(diagram)) < MAX_EVENTS + 10
    omitted = len(run.messages) - len(find_all(diagram, "arrow"))
    assert f"Left out: {omitted:,} messages." in "".join(diagram.find("p").itertext())


@pytest.mark.slow
def test_heartbeats_are_folded_until_they_change() -> None:
    diagram = draw([make_message(time, msg_id=time, term=time // 1000) for time in range(2000)])
    gap = "… 999 messages as above: ping"
    assert list_notes(diagram) == ["n0 → n1 ping term=0", gap, "n0 → n1 ping term=1", gap]


def test_heartbeats_with_a_counter_are_folded_but_not_a_refusal_among_them() -> None:
    notes = list_notes(draw([make_message(time, at=time, ok=time != 500) for time in range(1000)]))
    assert len(notes) == 6
    assert notes[2:4] == ["… 498 messages as above, with other values: ping", "n0 → n1 ping at=500 ok=false"]


def test_acknowledgements_of_different_requests_are_not_repeats() -> None:
    requests = [make_message(index, msg_id=index, value=index) for index in range(4)]
    replies = [make_message(10 + index, "n1", "n0", type="ok", in_reply_to=index) for index in range(4)]
    assert list_notes(draw(requests + replies))[4:] == ["n1 → n0 ok"] * 4


def test_each_fate_has_its_own_note() -> None:
    diagram = draw([make_message(0, fate=fate) for fate in get_args(Fate)])
    assert len(set(list_notes(diagram))) == len(get_args(Fate))
    assert len(find_all(diagram, "cross")) == 3


def test_only_services_in_use_have_a_lane() -> None:
    diagram = draw([make_message(0, "c7", "n0"), make_message(1, "n0", "seq-kv")])
    assert [name.text for name in find_all(diagram, "name")] == ["clients", "n0", "n1", "n2", "seq-kv"]


def test_fault_of_nodes_marks_their_lanes() -> None:
    diagram = draw([], faults=[Fault("kill", 1, SECOND, ("n0", "n2"), has_struck=True)])
    lanes = {float(name.get("x")): name.text for name in find_all(diagram, "name")}
    middles = [float(band.get("x")) + float(band.get("width")) / 2 for band in find_all(diagram, "kill")]
    assert [lanes[x] for x in middles] == ["n0", "n2"]


def test_log_lines_are_joined_and_placed_by_time() -> None:
    chunks = [Chunk(1, b"caf\xc3"), Chunk(2, b"\xa9\n"), Chunk(9, b"last \xff")]
    diagram = draw([make_message(5)], log_chunks={"n2": chunks}, failure=Failure("exit", "n2", "n2 exited"))
    assert list_notes(diagram) == ["n2 logs: café", "n0 → n1 ping", "n2 logs: last \ufffd", "n2 exited"]


@pytest.mark.sampled(2)
@pytest.mark.parametrize("value", ['"><script>&\x1b\ud800', "x" * 100_000, [{}], None], ids=range(4))
def test_texts_of_the_program_stay_short_text(value: object) -> None:
    message = make_message(0, type=value, msg_id=value, in_reply_to=value, field=value)
    diagram = draw([message], log_chunks={"n0": [Chunk(1, str(value).encode(errors="replace"))]})
    assert diagram.find(".//script") is None
    assert all(note.isprintable() and len(note) < 100 for note in list_notes(diagram))
    tooltip = find_all(diagram, "stripe")[0].get("data-tip")
    assert message.line.decode()[:500] in tooltip
    assert len(tooltip) < 2000


def test_start_up_is_one_row(failed_run: Run) -> None:
    notes = list_notes(draw_with_witness(failed_run))
    assert notes[0].startswith("… 12 messages at start-up: init, init_ok")


def test_log_lines_that_repeat_a_message_are_only_counted() -> None:
    log = b'00:00:02 Received {n0 n1 {"type":"ping"}}\nSent {"body":{"type":"pong"}}\nSent 3 values\n'
    diagram = draw([], log_chunks={"n1": [Chunk(SECOND, log)]})
    assert list_notes(diagram) == ["n1 logs: Sent 3 values"]
    assert "Left out: 2 log lines." in diagram.findtext("p")
