"""A user's files: a workload, and a node program whose tickets are unique only on a single node."""

from __future__ import annotations

import sys
from pathlib import Path

_FILES = {
    "tickets.py": """\
from dscheck.recording.workloads.workload import Workload

class Tickets(Workload):
    header = {"datatype": "unique-ids"}
    verify_level = "linearizable"
    accepted_doubts = ("no-final-read",)

    def act(self, client):
        with client.call("generate") as call:
            call.result = client.session.request({"type": "take"}, "ticket")["ticket"]
""",
    "node.py": """\
import json, sys
from protocol import reply

for number, line in enumerate(sys.stdin):
    reply(json.loads(line), ticket=number)
""",
    "protocol.py": """\
import json

def reply(message, **body):
    body.update(type=message["body"]["type"] + "_ok", in_reply_to=message["body"]["msg_id"])
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
""",
}


def write_ticket_files(folder: Path) -> list[str]:
    """Return the workload, followed by the node's command."""
    folder.mkdir(exist_ok=True)
    for name, text in _FILES.items():
        (folder / name).write_text(text, "utf-8")
    return [str(folder / "tickets.py"), sys.executable, str(folder / "node.py")]
