"""A pass shows or names each outcome that the real server has given."""

import json
from contextlib import ExitStack
from functools import cache, partial

import pytest

from dscheck.testing import concurrently, database
from handlers.checks import is_refused, passes
from handlers.manual_programs import OUTCOMES, PROGRAMS, run_script, set_up

pytestmark = pytest.mark.server
FACTOR = 100
"""All durations are longer than on the real server, so that none ends in real time."""
NAMED = {
    "truncate_empties_a_snapshot": "the victim of a deadlock",
    "single_statements_deadlock": "each locks several rows",
    "function_has_a_lock_timeout": "a timeout that a routine has set",
    "key_expires_between_commands": "stalls until a key expires",
    "pending_writer_keeps_readers_out": "set a busy timeout",
    "writers_without_a_timeout_collide": "set a busy timeout",
}
"""For each program with an outcome that no schedule has, a part of the pass's assumption."""
REFUSED = {"named_lock_is_recursive": "cannot see which lock"}


@pytest.fixture(scope="module")
def open_database():
    with ExitStack() as stack:
        yield cache(lambda server: stack.enter_context(database(server)))


@pytest.mark.parametrize("name", PROGRAMS)
def test_real_outcomes(open_database, name):
    program, shown = PROGRAMS[name], set()
    db = open_database(program.server)
    handlers = [partial(run_script, program.server, db.url, script, FACTOR) for script in program.scripts]
    set_up(program, db.url, FACTOR)

    def body():
        shown.add(" | ".join(concurrently(*handlers)))

    if name in REFUSED:
        assert REFUSED[name] in is_refused(body, db)
        return
    summary = passes(body, db, compare=False, preemptions=2)
    missing = set(json.loads(OUTCOMES.read_text())[name]) - shown
    if name in NAMED:
        assert NAMED[name] in summary
    else:
        assert not missing, f"{sorted(shown)}\n{summary}"
