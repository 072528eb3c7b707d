"""A folder's content as changes over the original behaves like a plain dict of its entries."""

import random
import stat

from dscheck.simulation.crash.contents import Content, is_within
from dscheck.simulation.crash.folders import Folder
from dscheck.simulation.machines.server import Entry

NAMES = ["a", "a/b", "a/b/c", "a.txt", "ab", "new", "new/b"]


def without(entries, name):
    return {other: entry for other, entry in entries.items() if not is_within(other, name)}


def remove(content, name):
    return content.update(dict.fromkeys(content.list_within(name)))


def test_a_content_agrees_with_a_dict(tmp_path):
    (tmp_path / "a/b").mkdir(parents=True)
    for name in ("a/b/c", "a.txt", "ab"):
        (tmp_path / name).write_text("0")
        (tmp_path / name).chmod(0o644)
    original, choices, digests = Content(Folder.read(tmp_path)), random.Random(0), {}
    for _ in range(40):
        content, expected = original, dict(original)
        for _ in range(4):
            name, other = choices.sample(NAMES, 2)
            action = choices.choice(["update", "remove", "move"])
            if action == "update":
                changes = {name: Entry(stat.S_IFREG | 0o644, choices.choice([b"0", b"1"]))}
                content, expected = content.update(changes), expected | changes
            elif action == "remove":
                content, expected = remove(content, name), without(expected, name)
            else:
                moved = {other + one[len(name) :]: expected[one] for one in expected if is_within(one, name)}
                content = remove(remove(content, name), other).update(moved)
                expected = without(without(expected, name), other) | moved
            assert dict(content) == expected
            assert len(content) == len(expected)
            assert content.list_within(name) == sorted(one for one in expected if is_within(one, name))
            assert set(content.changes) == {
                one for one in {*original, *expected} if original.get(one) != expected.get(one)
            }
            assert digests.setdefault(content.digest, expected) == expected
