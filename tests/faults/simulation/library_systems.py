"""Systems whose clients open their own sockets, in each of the ways that libraries do."""

import asyncio
import ctypes
import json
import os
import socket
import ssl
import struct
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from typing import ClassVar
from urllib.request import HTTPSHandler, Request, build_opener

from dscheck.recording import Server, Session, System, find_free_port, run_setup_command, step


class HttpSession(Session):
    errors = (OSError, ValueError)
    is_open = True

    def __init__(self, system):
        self.system = system

    def run(self, method, key, text=""):
        return json.loads(self.system.fetch(method, key, text.encode()))

    def read(self, key):
        return self.run("GET", key)

    def write(self, key, value):
        self.run("PUT", key, str(value))

    def close(self):
        pass


class Urllib(System):
    name = "http"
    levels: ClassVar = {"default": ""}
    offers = ("registers",)
    default_workload = "read-your-writes"
    scheme, context = "http", None

    def start(self):
        [host], self.port = self.network.hosts, find_free_port()
        self.address = host.address
        self.servers.append(
            Server(
                self.command(self.server_settings.get("storage", "disk")), self.folder / "n.log", host=host
            )
        )
        self.launch()

    def command(self, storage):
        return [
            sys.executable,
            "-IS",
            Path(__file__).with_name("http_node.py"),
            self.address,
            self.port,
            storage,
        ]

    def fetch(self, method, key, data):
        request = Request(f"{self.scheme}://{self.address}:{self.port}/{key}", data, method=method)
        with build_opener(HTTPSHandler(context=self.context or ssl._create_unverified_context())).open(
            request, timeout=1
        ) as reply:
            return reply.read()

    def answers(self, node=0):
        with suppress(OSError, ValueError):
            return self.session().read("health") is None
        return False

    def session(self, client=0):
        return HttpSession(self)

    def version(self):
        return self.name

    @step
    def forget(self, node):
        self.servers[node].kill()
        self.servers[node].set_command(self.command("memory"))
        self.restart([node])

    @step
    def wipe(self, node):
        (self.folder / "log").unlink(missing_ok=True)


def format_request(method, key, data):
    return b"%b /%b HTTP/1.0\r\nContent-Length: %d\r\n\r\n%b" % (
        method.encode(),
        str(key).encode(),
        len(data),
        data,
    )


class Pool(Urllib):
    """It also creates its server in another thread, and has a timer."""

    def start(self):
        self.pool = ThreadPoolExecutor(4)
        ThreadPoolExecutor(1).submit(super().start).result()

    def fetch(self, *request):
        return self.pool.submit(super().fetch, *request).result(timeout=2)


class Asyncio(Urllib):
    def fetch(self, *request):
        async def exchange():
            reader, writer = await asyncio.open_connection(self.address, self.port)
            writer.write(format_request(*request))
            reply = await reader.read()
            writer.close()
            return reply.partition(b"\r\n\r\n")[2]

        return asyncio.run(asyncio.wait_for(exchange(), 1))


class Native(Urllib):
    """No audit hook of Python sees this connection."""

    def fetch(self, *request):
        libc = ctypes.CDLL(None)
        address = struct.pack("=H", socket.AF_INET) + struct.pack(
            ">H4s8x", self.port, socket.inet_aton(self.address)
        )
        with open(libc.socket(socket.AF_INET, socket.SOCK_STREAM, 0), "r+b", buffering=0) as file:
            if libc.connect(file.fileno(), address, len(address)):
                raise ConnectionRefusedError
            file.write(format_request(*request))
            return file.readall().partition(b"\r\n\r\n")[2]


class Tls(Urllib):
    scheme = "https"

    def start(self):
        key, name = self.folder / "key.pem", f"subjectAltName=IP:{self.network.hosts[0].address}"
        options = ["-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=node", "-days", "1", "-addext"]
        subprocess.run(["openssl", "req", *options, name, "-keyout", key, "-out", key], check=True)
        self.context = ssl.create_default_context(cafile=key)
        super().start()


class Commands(Urllib):
    """A setup command reads a file of the class, and a later command is a client."""

    def start(self):
        (self.folder / "first").write_text(f'["/first", "\\"{self.folder}\\""]\n')
        (self.folder / "gone").touch()
        run_setup_command(["cp", self.folder / "first", self.folder / "log"])
        (self.folder / "gone").unlink()
        assert (self.folder / "log").read_text() == (self.folder / "first").read_text()
        super().start()
        assert self.session().read("first") == str(self.folder)
        connect = f"import socket; socket.create_connection({(self.address, self.port)})"
        run_setup_command([sys.executable, "-IS", "-c", connect])


class Sleeping(Urllib):
    seconds = 1

    def start(self):
        before = time.monotonic()
        time.sleep(self.seconds)
        assert not os.path.exists("/.dockerenv")
        raise LookupError(
            f"slept {time.monotonic() - before:.0f} s in {time.gmtime().tm_year}, {os.environ['NOTE']}"
        )


class Outside(Urllib):
    def start(self):
        socket.create_connection(("127.0.0.1", int(self.server_settings["port"])))


class Exiting(Urllib):
    def start(self):
        print("fatal: a crash in native code", flush=True)
        os._exit(3)
