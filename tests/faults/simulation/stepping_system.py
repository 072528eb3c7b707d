"""A system with steps of its own, for `test_steps.py`. Only its first node is started at first."""

import sys
from contextlib import closing
from pathlib import Path
from typing import Any

from dscheck.recording import JsonLinesSystem, NoEffect, step


class Stepping(JsonLinesSystem):
    name = "stepping"
    default_workload = "set"
    settle_seconds = 0.01
    election_seconds = 0.05
    owner = 0
    """The node that serves the set."""

    def command(self, node: int, version: str = "1") -> list[str]:
        script, data = Path(__file__).with_name("stepping_node.py"), self.folder / f"data-{node}"
        bug = self.server_settings.get("bug", "none")
        return [sys.executable, "-IS", str(script), bug, version, str(data), self.clients[node]]

    def launch(self) -> None:
        self.restart([0])

    def request(self, node: int, *words: Any) -> Any:
        with closing(self.session(node)) as session:
            return session.run(*words)

    def insist(self, node: int, *words: Any) -> Any:
        """Repeat a request until it succeeds."""
        replies = []

        def attempt() -> bool:
            try:
                replies.append(self.request(node, *words))
            except NoEffect, OSError, ValueError:
                return False
            return True

        self.servers[node].wait_until(attempt)
        return replies[0]

    @step
    def snapshot(self, node: int) -> None:
        self.request(node, "snapshot")

    @step
    def move(self, node: int) -> None:
        """Replace the only member by another."""
        old, new = self.owner, (self.owner + 1) % len(self.servers)
        self.restart([new])
        self.insist(new, "take_over", self.insist(old, "retire"))
        self.servers[old].stop()
        self.owner = new

    @step
    def upgrade(self, node: int) -> None:
        if not self.servers[node].is_started():
            raise NoEffect("not a member")
        self.servers[node].stop()
        self.servers[node].set_command(self.command(node, "2"))
        self.restart([node])
