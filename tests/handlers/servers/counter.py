"""Counts in several ways, at the Redis of REDIS_PORT. Each request has a thread."""

import os
import socket
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

jobs = []
visits = 0
mutex = threading.Lock()


def call(*words):
    with socket.create_connection(("127.0.0.1", int(os.environ["REDIS_PORT"]))) as connection:
        parts = [f"*{len(words)}", *(f"${len(str(word))}\r\n{word}" for word in words), ""]
        connection.sendall("\r\n".join(parts).encode())
        return connection.recv(1000).decode().split()[-1].lstrip(":$")


def count(pause=0.0):
    value = max(int(call("GET", "n")), 0) + 1
    time.sleep(pause)
    call("SET", "n", value)
    return value


def count_in_memory():
    global visits
    visits += 1
    call("INCR", "n")
    return visits


def claim(on_conflict):
    if call("EXISTS", "owner") == "0" and call("SETNX", "owner", 1) == "0":
        on_conflict()
    return 0


def count_with_mutex():
    with mutex:
        return count()


def run_jobs():
    """Poll for jobs, which are due while the file JOBS_ARE_DUE exists."""
    while True:
        time.sleep(0.02)
        if jobs and os.path.exists(os.environ["JOBS_ARE_DUE"]):
            call(*jobs.pop(0))


def wait_forever():
    threading.Event().wait()


ROUTES = {
    "/racy": count,
    "/mutex": count_with_mutex,
    "/slow": lambda: count(0.15),
    "/slower": lambda: count(2),
    "/later": lambda: threading.Timer(0.005, count).start(),
    "/queued": lambda: jobs.append(("INCR", "n")),
    "/atomic": lambda: call("INCR", "n"),
    "/memory": count_in_memory,
    "/error": lambda: claim(lambda: 1 / 0),
    "/exit": lambda: claim(lambda: os._exit(print("fatal: no owner", flush=True) or 1)),
    "/deadlock": lambda: claim(wait_forever),
}


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        try:
            route = ROUTES.get(self.path, lambda: f"{self.path} {self.headers['Content-Type']} {body}")
            status, text = 200, str(route())
        except ZeroDivisionError as error:
            status, text = 500, repr(error)
        self.send_response(status)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text.encode())


if "JOBS_ARE_DUE" in os.environ:
    threading.Thread(target=run_jobs, daemon=True).start()
if sys.argv[1].isdigit():
    ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever(poll_interval=60)
else:
    print(ROUTES[sys.argv[1]]())
