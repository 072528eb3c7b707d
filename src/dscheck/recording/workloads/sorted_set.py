"""Scoreboards: members with scores, in their order."""

from __future__ import annotations

from typing import ClassVar

from dscheck.recording.workloads.workload import Client, Workload


class SortedSet(Workload):
    """Scores grow by reading and writing, members go, and everybody looks at the whole board."""

    tables = (
        "CREATE TABLE @.scores (board INTEGER, member VARCHAR(8), score INTEGER, "
        "PRIMARY KEY (board, member))",
    )
    header: ClassVar = {"datatype": "sorted-set"}

    def act(self, client: Client) -> None:
        board, member, run = (
            self.key(client, uses=20),
            client.dice.choice("abcd"),
            client.session.run_qualified,
        )
        match client.dice.choices(["zincrby", "zrange", "zrem"], [6, 3, 1]):
            case ["zrange"]:
                with client.call("zrange", (0, -1), key=board) as call:
                    found = run("SELECT member FROM @.scores WHERE board = ? ORDER BY score, member", board)
                    call.result = [one for (one,) in found]
            case ["zrem"]:
                with client.call("zrem", member, key=board) as call:
                    call.result = len(self._score(client, board, member))
                    run("DELETE FROM @.scores WHERE board = ? AND member = ?", board, member)
            case _:
                more = client.dice.randint(1, 9)
                with client.call("zincrby", (member, more), key=board) as call:
                    before = self._score(client, board, member)
                    call.result = sum(before) + more
                    change = "UPDATE @.scores SET score = ? WHERE board = ? AND member = ?"
                    add = "INSERT INTO @.scores (score, board, member) VALUES (?, ?, ?)"
                    run(change if before else add, call.result, board, member)

    def _score(self, client: Client, board: int, member: str) -> list[int]:
        """What a member has; nothing if it is not there."""
        asked = "SELECT score FROM @.scores WHERE board = ? AND member = ?"
        return [score for (score,) in client.session.run_qualified(asked, board, member)]
