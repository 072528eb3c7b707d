"""What `record --simulate` saves and prints for debugging: failed starts, whole messages and JSON."""

from __future__ import annotations

import json
import sys
from base64 import b64decode
from pathlib import Path

import pytest

from dscheck import DscheckError
from dscheck.simulation.events import EventQueue
from dscheck.simulation.execution import network
from dscheck.simulation.servers.segments import Address, Kind, Segment, build_envelope
from dscheck.simulation.settings import Settings
from faults.simulation.test_servers import Sets, simulate, supervised, with_mode
from support.command import dscheck


@pytest.fixture(autouse=True)
def in_own_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def save_segments(*contents: bytes) -> list[dict]:
    """Return the lines of messages.jsonl for these writes of a client."""
    links = network.Network(Settings(), 0, EventQueue(is_virtual=True, deadline=None), lambda _: None)
    for number, data in enumerate(contents):
        segment = Segment(Kind.DATA, Address(254, 32768), Address(1, 80), data)
        links.send("c1", build_envelope("c1", "n0", segment, number, 0))
    return [json.loads(message.to_json_line()) for message in links.messages]


def test_messages_are_saved_whole_as_text_or_base64() -> None:
    text, binary = 'é, "message": \r\n' * 100, bytes(range(256))
    first, second, third = save_segments(text.encode(), binary, b"\xff")
    assert (first["data"], b64decode(second["base64"]), third["base64"]) == (text, binary, "/w==")
    assert set(first["message"]["body"]) == {"type", "port", "bytes", "text", "msg_id"}  # as in the digest


def test_long_messages_keep_their_start_and_long_runs_their_end(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(network, "_KEPT_MESSAGE_BYTES", 3)
    monkeypatch.setattr(network, "_KEPT_RUN_BYTES", 6)
    lines = save_segments(b"ab", b"cd", b"efghi", b"j")
    assert [line.get("data") for line in lines] == [None, "cd", "efg", "j"]


@pytest.mark.slow
@supervised
def test_server_that_is_never_ready_is_named_and_its_log_is_saved() -> None:
    class Silent(Sets):
        def command(self, node: int) -> list[object]:
            return ["sh", "-c", f"echo cause {node}; echo waiting; echo x > state; exec sleep 100"]

        def launch(self) -> None:
            for server in self.servers:
                server.start()
            self.servers[1].wait_until(lambda: False, "a quorum")

    with pytest.raises(DscheckError, match=r"(?s)a quorum \(on n1\): waiting.* are in saved$"):
        simulate(Silent, nodes=2, start_timeout=0.1, into="saved", runs=2, workers=2)
    assert [Path(f"saved/n{node}.log").read_text()[:7] for node in (0, 1)] == ["cause 0", "cause 1"]
    assert Path("saved/n1/data/state").read_text() == "x\n"


@pytest.mark.slow
@supervised
def test_failed_start_is_saved_by_the_commands_but_by_a_function_only_on_request() -> None:
    with pytest.raises(DscheckError, match="n0 exited"):
        simulate(with_mode("broken"))
    assert not list(Path().iterdir())
    result = dscheck("simulate", "echo", "--nodes", 1, "--runs", 1, "--", "sh", "-c", "echo why >&2")
    assert (result.exit_code, "are in echo-start" in result.stderr) == (4, True)
    assert Path("echo-start/n0.log").read_text() == "why\n"


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@supervised
@pytest.mark.parametrize(("faults", "verdict"), [((), "holds"), (("--fault", "kill"), "violated")])
def test_durable_can_be_requested_and_the_result_printed_as_json(faults: tuple[str], verdict: str) -> None:
    command = [sys.executable, "-IS", str(Path(__file__).with_name("socket_node.py")), "correct"]
    Path("system.py").write_text(
        "from dscheck.recording import JsonLinesSystem\n"
        "class Sets(JsonLinesSystem):\n"
        "    name, has_leader, default_workload = 'sets', False, 'set'\n"
        f"    def command(self, node): return [*{command}, self.clients[node]]\n"
    )
    options = "--simulate --json --consistency durable --runs 1 --for 0.5s --rate 20 --shrink 0"
    result = json.loads(dscheck("record", "./system.py", *options.split(), *faults).stdout)
    assert (result["verdict"], result["consistency"]) == (verdict, ["durable"])
