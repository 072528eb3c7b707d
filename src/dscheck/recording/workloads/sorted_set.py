"""The sorted set workload: scoreboards with members ordered by score."""

from __future__ import annotations

from typing import ClassVar

from dscheck.recording.workloads.workload import Client, Workload


class SortedSet(Workload):
    """Increments scores by read-modify-write, removes members, and reads whole boards."""

    tables = (
        "CREATE TABLE @.scores (board INTEGER, member VARCHAR(8), score INTEGER, "
        "PRIMARY KEY (board, member))",
    )
    header: ClassVar = {"datatype": "sorted-set"}

    def act(self, client: Client) -> None:
        board, member, run = (
            self.key(client, uses=20),
            client.random.choice("abcd"),
            client.session.run_qualified,
        )
        match client.random.choices(["zincrby", "zrange", "zrem"], [6, 3, 1]):
            case ["zrange"]:
                _read_board(client, board)
            case ["zrem"]:
                with client.call("zrem", member, key=board) as call:
                    call.result = len(self._read_score(client, board, member))
                    run("DELETE FROM @.scores WHERE board = ? AND member = ?", board, member)
            case _:
                increment = client.random.randint(1, 9)
                with client.call("zincrby", (member, increment), key=board) as call:
                    old_scores = self._read_score(client, board, member)
                    call.result = sum(old_scores) + increment
                    update = "UPDATE @.scores SET score = ? WHERE board = ? AND member = ?"
                    insert = "INSERT INTO @.scores (score, board, member) VALUES (?, ?, ?)"
                    run(update if old_scores else insert, call.result, board, member)

    def finish(self, client: Client) -> None:
        """Read every board."""
        for [board] in self._resume_keys(client):
            _read_board(client, board)

    def _read_score(self, client: Client, board: int, member: str) -> list[int]:
        """Return a list with the member's score, or an empty list if it is not on the board."""
        query = "SELECT score FROM @.scores WHERE board = ? AND member = ?"
        return [score for (score,) in client.session.run_qualified(query, board, member)]


def _read_board(client: Client, board: int) -> None:
    query = "SELECT member FROM @.scores WHERE board = ? ORDER BY score, member"
    with client.call("zrange", (0, -1), key=board) as call:
        call.result = [name for (name,) in client.session.run_qualified(query, board)]
