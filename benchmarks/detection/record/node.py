"""One node of a replicated service that speaks dscheck's JSON Lines protocol. Its argument is `Settings`.

The leader is fixed, and syncs each change to its journal before it replies. Followers copy its entries, and
catch up before each read. A bug that takes effect leaves the file `triggered` in the folder `evidence`, which
no fault touches.
"""

from __future__ import annotations

import json
import os
import signal
import socket
import sys
import time
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from socketserver import StreamRequestHandler, ThreadingTCPServer
from threading import Lock, Thread
from typing import BinaryIO, Final

from store import Entry, Journal, Store, read_entries

REQUEST_SECONDS: Final = 0.01
"""Each client's request waits this long, so that a run needs little CPU."""
HEARTBEAT_SECONDS: Final = 0.05
PEER_TIMEOUT_SECONDS: Final = 0.3
READS: Final = ("read", "elements", "poll")


@dataclass(frozen=True)
class Settings:
    index: int
    leader: int
    bug: str | None
    redirects: bool
    data: str
    evidence: str
    client_address: str
    peer_address: str
    leader_address: str


def split_address(address: str) -> tuple[str, int]:
    host, _, port = address.rpartition(":")
    return host, int(port)


class Node:
    def __init__(self, settings: Settings) -> None:
        self.settings, self.bug = settings, settings.bug
        self.leads = settings.index == settings.leader
        self.lock = Lock()
        self.store = Store()
        self.in_flight: set[object] = set()
        self.journals: list[Journal] = []
        self.upstream: BinaryIO | None = None
        self.has_met_leader = False
        self.is_detached = False
        self.witness = Path(settings.evidence, "witness")
        """A copy of the leader's journal, which is read only to see whether a bug took effect."""

    def mark_triggered(self) -> None:
        Path(self.settings.evidence, "triggered").touch()

    def mark_if_data_is_missing(self) -> None:
        if self.store.lacks_data_of(Store(read_entries(self.witness))):
            self.mark_triggered()

    def crash(self, message: str) -> None:
        self.mark_triggered()
        print(message, file=sys.stderr, flush=True)
        os._exit(2)

    def recover(self) -> None:
        pid_file = Path(self.settings.data, f"pid-{self.settings.index}")
        if self.bug == "does_not_restart" and pid_file.exists():
            self.crash(f"fatal: {pid_file.name} exists")
        pid_file.write_text(str(os.getpid()))
        if self.leads:
            path = Path(self.settings.data, "journal")
            self.store = Store([] if self.bug == "forgets_everything" else read_entries(path))
            self.mark_if_data_is_missing()
            self.journals = [
                Journal(path, self.store.entries, syncs=self.bug != "loses_unsynced_writes"),
                Journal(self.witness, self.store.entries, syncs=False),
            ]

    def catch_up(self) -> bool:
        """Copy the leader's new entries; return False if it cannot be reached."""
        store = self.store
        try:
            if self.upstream is None:
                address = split_address(self.settings.leader_address)
                with socket.create_connection(address, PEER_TIMEOUT_SECONDS) as connection:
                    self.upstream = connection.makefile("rwb")
                store = Store()
            self.upstream.write(b"%d\n" % len(store.entries))
            self.upstream.flush()
            entries = json.loads(self.upstream.readline())
        except OSError, ValueError:
            if self.upstream:
                with suppress(OSError):
                    self.upstream.close()
            self.upstream = None
            self.is_detached = self.bug == "stale_replica" and self.has_met_leader
            return False
        for entry in entries:
            store.apply(entry)
        self.store, self.has_met_leader = store, True
        return True

    def follow(self) -> None:
        is_deputy = self.bug == "two_leaders" and self.settings.index == (self.settings.leader + 1) % 3
        while not self.is_detached:
            with self.lock:
                self.leads = not self.catch_up() and is_deputy and self.has_met_leader
            time.sleep(PEER_TIMEOUT_SECONDS if self.leads else HEARTBEAT_SECONDS)
        while True:
            self.mark_if_data_is_missing()
            time.sleep(PEER_TIMEOUT_SECONDS)

    def panic_after_pause(self) -> None:
        """Crash after a gap that SIGCONT ends. A busy machine also causes gaps, but sends no signal."""
        last_beat = time.monotonic()
        while True:
            time.sleep(HEARTBEAT_SECONDS)
            was_continued = signal.sigtimedwait([signal.SIGCONT], 0) is not None
            if was_continued and time.monotonic() - last_beat > PEER_TIMEOUT_SECONDS:
                self.crash("panic: missed a heartbeat")
            last_beat = time.monotonic()

    def commit(self, entry: Entry) -> int | None:
        if self.settings.index != self.settings.leader:
            self.mark_triggered()
        for journal in self.journals:
            journal.append(entry)
        return self.store.apply(entry)

    def handle(self, request: Entry, held: set[object]) -> dict[str, object]:
        """Return the reply to a client, which has taken the jobs `held`."""
        if request == ["leads"]:
            return {"ok": self.leads}
        if request[0] in READS and (self.leads or self.is_detached or self.catch_up()):
            return {"ok": self.store.query(request)}
        if not self.leads:
            hint = {"leader": self.settings.leader} if self.settings.redirects and self.upstream else {}
            return {"no": "not the leader", **hint}
        match request:
            case ["cas", key, old, new]:
                if matches := self.store.values.get(key) == old:
                    self.commit(["write", key, new])
                return {"ok": matches}
            case ["dequeue"]:
                job = next((job for job in self.store.jobs if job not in self.in_flight), None)
                if job is None:
                    return {"no": "all jobs are in flight"} if self.store.jobs else {"ok": None}
                self.in_flight.add(job)
                held.add(job)
                return {"ok": job}
        return {"ok": self.commit(request)}


class ClientHandler(StreamRequestHandler):
    def handle(self) -> None:
        node, held = self.server.node, set()
        with suppress(OSError):
            for line in self.rfile:
                time.sleep(REQUEST_SECONDS)
                with node.lock:
                    reply = node.handle(json.loads(line), held)
                self.wfile.write(json.dumps(reply).encode() + b"\n")
        with node.lock:
            node.in_flight -= held


class FollowerHandler(StreamRequestHandler):
    def handle(self) -> None:
        node = self.server.node
        with suppress(OSError):
            for line in self.rfile:
                with node.lock:
                    entries = node.store.entries[int(line) :]
                self.wfile.write(json.dumps(entries).encode() + b"\n")


class Listener(ThreadingTCPServer):
    allow_reuse_address = daemon_threads = True
    request_queue_size = 128

    def __init__(self, node: Node, address: str, handler: type[StreamRequestHandler]) -> None:
        super().__init__(split_address(address), handler)
        self.node = node


def main() -> None:
    signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGCONT])  # it stays pending for `panic_after_pause`
    settings = Settings(**json.loads(sys.argv[1]))
    node = Node(settings)
    node.recover()
    if node.leads:
        Thread(target=Listener(node, settings.peer_address, FollowerHandler).serve_forever).start()
    else:
        Thread(target=node.follow).start()
    if node.bug == "panics":
        Thread(target=node.panic_after_pause).start()
    Listener(node, settings.client_address, ClientHandler).serve_forever()


if __name__ == "__main__":
    main()
