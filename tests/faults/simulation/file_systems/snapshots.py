"""A snapshot describes each path of a folder, as in {"d": "folder", "d/a": "file xx00", "l": "link a"}.

A file has the first byte of each sector, with "0" for a zero. A sector that is short, or whose other bytes
differ from each other, is "?". No program writes such a sector.

As a script, this is a check for `dscheck crash`. It prints the snapshot, and fails if a path does not match
its pattern. The argument is a JSON file, with the patterns for each number of steps that have ended.
"""

import json
import os
import re
import stat
import sys

SECTOR = 512
MISSING = "missing"


def describe(mode, content):
    if stat.S_ISDIR(mode):
        return "folder"
    if stat.S_ISLNK(mode):
        return f"link {content.decode()}"
    sectors = (content[start : start + SECTOR] for start in range(0, len(content), SECTOR))
    return "file " + "".join(map(_describe_sector, sectors))


def _describe_sector(data):
    if data[1:] != data[-1:] * (SECTOR - 1) or len(data) < SECTOR:
        return "?"
    return chr(data[0]) if data[0] else "0"


def take_snapshot(root):
    snapshot = {}
    for parent, folders, files in os.walk(root):
        for name in folders + files:
            path = os.path.join(parent, name)
            mode = os.lstat(path).st_mode
            snapshot[os.path.relpath(path, root)] = describe(mode, _read(path, mode))
    return snapshot


def _read(path, mode):
    if stat.S_ISLNK(mode):
        return os.readlink(path).encode()
    if stat.S_ISDIR(mode):
        return b""
    with open(path, "rb") as file:
        return file.read()


def list_mismatches(snapshot, patterns):
    """Return the paths that do not match their patterns. A path without a pattern must be missing."""
    paths = sorted(snapshot.keys() | patterns.keys())
    return [one for one in paths if not re.fullmatch(patterns.get(one, MISSING), snapshot.get(one, MISSING))]


def _check(patterns_file):
    snapshot = take_snapshot(".")
    print(json.dumps(snapshot))
    with open(patterns_file) as file:
        patterns = json.load(file)[len(os.environ["DSCHECK_OUTPUT"])]
    return 1 if list_mismatches(snapshot, patterns) else 0


if __name__ == "__main__":
    sys.exit(_check(sys.argv[1]))
