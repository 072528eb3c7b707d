"""Services whose bugs lie off the normal path: phase_node.py SERVICE ADDRESS...

With FIXED=1 in the environment, they are correct.
"""

import os
import select
import socket
import sys
import threading
import time
from contextlib import suppress
from pathlib import Path

IS_FIXED = bool(os.environ.get("FIXED"))


def request(address, *words):
    host, port = address.split(":")
    with socket.socket() as link:
        link.settimeout(2)
        link.connect((host, int(port)))
        link.sendall(" ".join(map(str, words)).encode())
        reply = b"".join(iter(lambda: link.recv(65536), b"")).decode()
    if not reply.startswith("="):
        raise ConnectionError("no reply")
    return reply[1:].split()


def serve(address, handle):
    host, port = address.split(":")
    listener = socket.create_server((host, int(port)))
    links = []
    while True:
        link = select.select([*links, listener], [], [])[0][0]  # a slow connection must not block the others
        if link is listener:
            links.append(listener.accept()[0])
            continue
        links.remove(link)
        with link, suppress(OSError):
            if words := link.recv(4096).decode().split():
                link.sendall(f"={' '.join(handle(*words))}".encode())


def store(address):
    """Named sets in memory. `add` returns the members that are new."""
    sets = {}

    def handle(verb, name, *items):
        members = sets.setdefault(name, [])
        if verb == "add":
            new = [item for item in items if item not in members]
            members += new
            return new
        members[:] = [item for item in members if verb == "list" or item not in items]
        return members

    serve(address, handle)


def finish_jobs(db):
    while True:
        for job in request(db, "list", "jobs"):
            request(db, "add", "done", job)
            request(db, "drop", "jobs", job)
        time.sleep(1)


def migrating(db, _mail):
    """A crash during its migration leaves a mark, with which it exits."""
    if request(db, "list", "dirty") and not IS_FIXED:
        sys.exit("the schema is dirty")
    if not request(db, "list", "version"):
        request(db, "add", "dirty", "yes")
        request(db, "add", "version", "one")
        request(db, "drop", "dirty", "yes")
    finish_jobs(db)


def requeuing(db, _mail):
    """At its start, it takes an interrupted job out of `active` before it puts that back."""
    for job in request(db, "list", "active"):
        moves = [("drop", "active"), ("add", "jobs")]
        for verb, name in reversed(moves) if IS_FIXED else moves:
            request(db, verb, name, job)
    while True:
        for job in request(db, "list", "jobs"):
            for verb, name in ("add", "active"), ("drop", "jobs"), ("add", "done"), ("drop", "active"):
                request(db, verb, name, job)
        time.sleep(1)


def retrying(db, mail):
    """If the mail server is down, it takes the job out of `jobs` before it adds that to `retries`."""
    while True:
        for queue in "jobs", "retries":
            for job in request(db, "list", queue):
                try:
                    request(mail, "list", "mails")
                    moves = [("add", "done"), ("drop", queue)]
                except OSError:
                    moves = [("drop", "jobs"), ("add", "retries")] if queue == "jobs" else []
                    moves = moves[::-1] if IS_FIXED else moves
                for verb, name in moves:
                    request(db, verb, name, job)
        time.sleep(1)


def hanging(db, mail):
    """After an error of the mail server, it sends only heartbeats until it is restarted."""

    def beat():
        while True:
            request(db, "add", "beats", "one")
            time.sleep(1)

    threading.Thread(target=beat, daemon=True).start()
    while True:
        for job in request(db, "list", "jobs"):
            try:
                request(mail, "list", "mails")
            except OSError as error:
                print("error:", error, flush=True)
                time.sleep(1 if IS_FIXED else 10**6)
                break
            request(db, "add", "done", job)
            request(db, "drop", "jobs", job)
        time.sleep(1)


def exiting(db, mail):
    """It exits at an error of the mail server, and so loses its job. Each start logs a harmless error."""
    print("error: no cache yet", flush=True)
    while True:
        for job in request(db, "list", "jobs"):
            request(db, "drop", "jobs", job)
            request(mail, "list", "mails")
            request(db, "add", "done", job)
        time.sleep(1)


def backing_off(db, _mail):
    """It is correct, and triples its pause after each error."""
    pause = 1
    while True:
        try:
            request(db, "add", "done", *request(db, "list", "jobs"))
            pause = 1
        except OSError:
            pause *= 3
        time.sleep(pause)


def filing(db, _mail):
    """It keeps the last job in a file, and empties that before it renames the next version."""
    os.chdir(os.environ["FOLDER"])
    if Path("count").exists() and not Path("count").read_text():
        sys.exit("the file is empty")
    while True:
        for job in request(db, "list", "jobs"):
            Path("count.new").write_text(job)
            if not IS_FIXED:
                Path("count").write_text("")
            Path("count.new").rename("count")
            request(db, "add", "done", job)
            request(db, "drop", "jobs", job)
        time.sleep(1)


def claiming(db, _mail):
    """Two threads list the jobs. Neither looks again once it has the lock."""

    def work():
        while True:
            for job in request(db, "list", "jobs")[:1]:
                if request(db, "add", "locks", job):
                    is_due = not IS_FIXED or job in request(db, "list", "jobs")
                    if is_due and not request(db, "add", "done", job):
                        print("a job ran twice", flush=True)
                        os._exit(1)
                    for _ in range(8):
                        request(db, "list", "settings")
                    request(db, "drop", "jobs", job)
                    request(db, "drop", "locks", job)
            time.sleep(0.25 - time.monotonic() % 0.25)

    threading.Thread(target=work, daemon=True).start()
    work()


def desk(address):
    """It forgets its counter after 25 s without a request."""
    count, used = 0, time.monotonic()

    def handle(_):
        nonlocal count, used
        count = 1 if time.monotonic() - used > 25 and not IS_FIXED else count + 1
        used = time.monotonic()
        return [str(count)]

    serve(address, handle)


if __name__ == "__main__":
    globals()[sys.argv[1]](*sys.argv[2:])
