"""A store of jobs, or its worker: job_node.py store|worker ADDRESS. Both log what they do."""

import os
import socket
import sys
import time
from contextlib import suppress

host, port = sys.argv[2].split(":")
address, lease = (host, int(port)), float(os.environ.get("LEASE", "30"))


def serve():
    listener, leases, paid = socket.create_server(address), {}, []
    journal = os.open("journal-1", os.O_WRONLY | os.O_CREAT | os.O_APPEND)
    while True:
        with listener.accept()[0] as peer, suppress(OSError, ValueError):
            peer.settimeout(10)
            command, job = peer.recv(99).decode().split()
            print(command, job, flush=True)
            if command == "ADD":
                os.write(journal, f"{job}\n".encode())
                os.fsync(journal)
                print("synced", flush=True)
                leases[job] = 0
            elif command == "PAY" and not ("SAFE" in os.environ and job in paid):
                paid.append(job)
            elif command == "ACK":
                leases.pop(job, None)
            elif command == "TAKE":
                job = next((one for one, end in leases.items() if end <= time.monotonic()), "0")
                if job != "0":
                    leases[job] = time.monotonic() + lease
            peer.sendall(" ".join([str(len(leases)), *paid] if command == "LIST" else [job]).encode())


def request(line):
    with socket.create_connection(address) as link:
        link.sendall(line.encode())
        return int(link.recv(99))


def work():
    while True:
        with suppress(OSError, ValueError):
            while job := request("TAKE 0"):
                print("took", job, flush=True)
                request(f"PAY {job}")
                print("paid", job, flush=True)
                request(f"ACK {job}")
        time.sleep(2)


(serve if sys.argv[1] == "store" else work)()
