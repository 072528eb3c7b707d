"""A model in a file, and `dscheck step` in a subprocess."""

from __future__ import annotations

import json
import signal
from contextlib import contextmanager
from http.client import HTTPConnection
from urllib.parse import urlsplit

from support.command import popen

LIKES = """\
from dscheck import Model, Node, action, always, param, require, sometimes, var


class Client(Node):
    seen: int | None = var(None)
    done: bool = var(False)


class Likes(Model):
    clients: int = param(2)
    likes: int = var(0)

    def setup(self):
        self.make(Client, self.clients, "c")

    @action
    def read(self, c: Client):
        require(c.seen is None)
        c.seen = self.likes

    @action
    def write(self, c: Client):
        require(c.seen is not None and not c.done)
        self.likes, c.done = c.seen + 1, True

    @always
    def every_like_counts(self):
        return self.likes == sum(c.done for c in self.all(Client))

    @sometimes
    def all_count(self):
        return self.likes == self.clients
"""
FIXED = LIKES.replace("not c.done)", "not c.done and c.seen == self.likes)")


class Client:
    """Sends the requests of the page."""

    def __init__(self, url):
        self.url, parts = url, urlsplit(url)
        self.port, self.token = parts.port, parts.query.removeprefix("token=")
        self.view = None

    def request(self, method, path, body=None, **changed):
        """A header that is changed to None is left out."""
        headers = {"Origin": f"http://127.0.0.1:{self.port}", "X-Token": self.token} | changed
        connection = HTTPConnection("127.0.0.1", self.port)
        try:
            connection.request(method, path, body, {name: text for name, text in headers.items() if text})
            response = connection.getresponse()
            return response.status, response.read().decode(), response.headers
        finally:
            connection.close()

    def send(self, command, **fields):
        status, text, _ = self.request("POST", "/command", json.dumps({"command": command, **fields}))
        assert status == 200, text
        reply = json.loads(text)
        self.view = reply.get("view", self.view)
        return reply.get("view", reply)

    def take(self, *labels):
        for label in labels:
            view = self.send("show")
            steps = (step for group in view["groups"] for step in group["enabled"])
            index = next(step["index"] for step in steps if step["label"] == label)
            self.send("take", index=index, version=view["version"])
        return self.view


@contextmanager
def serve(*arguments, **environment):
    """Yield a client of the command. Ctrl-C must then end the command quietly."""
    options = () if "BROWSER" in environment else ("--no-browser",)
    with popen("step", *arguments, *options, **environment) as process:
        try:
            line = process.stdout.readline()
            assert line, process.stderr.read()
            yield Client(line.split()[-1])
        finally:
            process.send_signal(signal.SIGINT)
            _, errors = process.communicate()
    assert (process.returncode, errors) == (0, "")
