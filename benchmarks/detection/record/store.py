"""The data of one node of the service, and the journal that it is rebuilt from."""

from __future__ import annotations

import json
import os
from collections.abc import Iterable
from pathlib import Path
from typing import Any

Entry = list[Any]
"""A request that changes the data, such as `["write", 3, 17]`."""


class Store:
    """Registers, a set, a queue and a log."""

    def __init__(self, entries: Iterable[Entry] = ()) -> None:
        self.entries: list[Entry] = []
        self.values: dict[object, object] = {}
        self.elements: list[object] = []
        self.jobs: list[object] = []
        self.records: list[object] = []
        for entry in entries:
            self.apply(entry)

    def apply(self, entry: Entry) -> int | None:
        """Make the change, and return the offset if it is a `send`."""
        self.entries.append(entry)
        match entry:
            case ["write", key, value]:
                self.values[key] = value
            case ["add", element]:
                self.elements.append(element)
            case ["enqueue", job]:
                self.jobs.append(job)
            case ["done", job] if job in self.jobs:
                self.jobs.remove(job)
            case ["send", record]:
                self.records.append(record)
                return len(self.records)
        return None

    def query(self, request: Entry) -> object:
        match request:
            case ["read", key]:
                return self.values.get(key)
            case ["elements"]:
                return list(self.elements)
            case ["poll", after]:
                return [pair for pair in enumerate(self.records, 1) if pair[0] > after]
        raise ValueError(f"unknown request {request}")

    def lacks_data_of(self, other: Store) -> bool:
        return len(self.entries) < len(other.entries) and bool(
            other.values.items() - self.values.items()
            or set(other.elements) - set(self.elements)
            or set(other.jobs) - set(self.jobs)
            or set(other.records) - set(self.records)
        )


def read_entries(path: Path) -> list[Entry]:
    """Return the entries of a journal, up to the first that a crash has torn."""
    entries = []
    for line in path.read_bytes().split(b"\n")[:-1] if path.exists() else ():
        try:
            entries.append(json.loads(line))
        except ValueError:
            break
    return entries


class Journal:
    """A file of entries. Opening it replaces its content with `entries`, atomically."""

    def __init__(self, path: Path, entries: Iterable[Entry], *, syncs: bool) -> None:
        draft = path.with_suffix(".new")
        self.syncs = syncs
        self.descriptor = os.open(draft, os.O_WRONLY | os.O_CREAT | os.O_TRUNC)
        self.append(*entries)
        draft.replace(path)
        if syncs:
            folder = os.open(path.parent, os.O_RDONLY)
            os.fsync(folder)
            os.close(folder)

    def append(self, *entries: Entry) -> None:
        os.write(self.descriptor, "".join(json.dumps(entry) + "\n" for entry in entries).encode())
        if self.syncs:
            os.fsync(self.descriptor)
