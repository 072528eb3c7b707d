"""Workloads that deliver messages: a job queue, a transactional outbox, and a log."""

from typing import ClassVar

from dscheck.recording.systems.findings import ProtocolError
from dscheck.recording.systems.system import NoEffect, Session
from dscheck.recording.workloads.workload import Client, Workload


class Queue(Workload):
    """Enqueues and dequeues. Some workers crash while holding a job, which must then be redelivered."""

    needs = "queue"
    _final_read_fits_any_act = True
    header: ClassVar = {"datatype": "unordered-queue"}

    def act(self, client: Client) -> None:
        """Enqueue or dequeue. After a dequeue that got no job, the client's next step is an enqueue."""
        # The memory is empty unless it has "enqueue next".
        if client.memory or client.random.random() < 0.45:
            client.memory.clear()
            job = client.next()
            with client.call("enqueue", job):
                self.put(client.session, job)
            return
        client.memory["enqueue next"] = True  # cleared below if the dequeue returns a job
        if self._dequeue(client, crashes=client.random.random() < 0.05) is not None:
            client.memory.clear()

    def finish(self, client: Client) -> None:
        """Drain the queue, so that any job still missing is known to be lost."""
        client.session._begin_drain()
        while self._dequeue(client) is not None:
            pass

    def _dequeue(self, client: Client, crashes: bool = False) -> int | None:
        """Take a job. A worker that `crashes` disconnects before the block's end acknowledges the job."""
        with client.call("dequeue") as call:
            call.result = job = self.take(client.session)
            if crashes:
                client.session.close()
                raise NoEffect("simulated worker crash")
        return job

    def put(self, session: Session, job: int) -> None:
        session.enqueue(job)

    def take(self, session: Session) -> int | None:
        return session.dequeue()


class Outbox(Queue):
    """The transactional outbox: an order and its message commit together, and relays send the message.

    A relay finds an unsent message and marks it as sent. If two find the same one, it is sent twice.
    """

    needs = "SQL"
    tables = (
        "CREATE TABLE @.orders (id INTEGER PRIMARY KEY)",
        "CREATE TABLE @.outbox (id INTEGER PRIMARY KEY, sent INTEGER NOT NULL)",
        "CREATE INDEX unsent ON @.outbox (sent, id)",
    )

    def put(self, session: Session, job: int) -> None:
        session.run_qualified("INSERT INTO @.orders VALUES (?)", job)
        session.run_qualified("INSERT INTO @.outbox VALUES (?, 0)", job)

    def take(self, session: Session) -> int | None:
        rows = session.run_qualified("SELECT id FROM @.outbox WHERE sent = 0 ORDER BY id LIMIT 1")
        if not rows:
            return None
        [[message]] = rows
        session.run_qualified("UPDATE @.outbox SET sent = 1 WHERE id = ?", message)
        return int(message)


class Log(Workload):
    """Sends and polls. Every record must get a unique offset, and no consumer may skip one."""

    needs = "log"
    _final_read_fits_any_act = True
    # The hint declares that each process with final polls reads the log from its beginning.
    header: ClassVar = {"datatype": "log", "hints": {"whole_final_polls": True}}

    def act(self, client: Client) -> None:
        if client.random.random() < 0.5:
            self._poll(client)
            return
        value = client.next()
        with client.call("send", value) as call:
            call.result = client.session.send(value)

    def finish(self, client: Client) -> None:
        """Read the whole log, as one process of the history.

        A log may deliver everything from its start, and yet nothing to a consumer that waits for the newest
        record. So the last record of each batch is left for the next poll.
        """
        # After a poll with an unknown outcome, the history shows the client as a new process. The polls of
        # one process must cover the whole log, so it then starts again from offset 0.
        if client.memory.pop("has new process", False):
            client.memory.clear()
        try:
            offsets = set()  # the offsets at which polls have ended
            while self._poll(client, leaves_last=True):
                if (last := client.memory["offset"]) in offsets:
                    raise ProtocolError(f"the log never ends: its polls return to offset {last}")
                offsets.add(last)
        except client.session.errors:
            client.memory["has new process"] = True
            raise

    def _poll(self, client: Client, *, leaves_last: bool = False) -> bool:
        """Poll from the client's last offset, and return whether there were any records."""
        with client.call("poll") as call:
            records = client.session.poll(client.memory.get("offset", 0))
            if leaves_last and records and len(records) > 1:
                records = records[:-1]
            call.result = records
        if records:
            client.memory["offset"] = records[-1][0]  # each record is (offset, value)
        return bool(records)
