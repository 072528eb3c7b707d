"""What an earlier release stored under former names is read under today's."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from dscheck import Model, models, param
from dscheck.common import migration
from dscheck.common.migration import migrate_arguments
from dscheck.models.services.bulkhead import Bulkhead


class Limited(Model):
    limit: int = param(1)
    states: int = param(1)
    workers: int = param(1)


@pytest.mark.parametrize(
    ("model", "stored", "current"),
    [
        (
            Bulkhead,
            "bulkhead --every 5 --jobs=2 --dscheck-limit 9",
            "bulkhead --checkpoint-interval 5 --workers=2 --states 9",
        ),
        (
            Bulkhead,
            "bulkhead --mutant loses-a-place",
            "bulkhead --mutant LeaksSlot",
        ),
        (Bulkhead, "Bulkhead:LosesAPlace", "bulkhead:LeaksSlot"),
        (Bulkhead, "LosesAPlace", "bulkhead:LeaksSlot"),
        (
            Limited,
            "./mine.py --limit 2 --kind Ask --jobs 1",
            "./mine.py --limit 2 --kind Ask --dscheck-workers 1",
        ),
        (None, "rabbitmq --jobs transient --longest 3", "rabbitmq --isolation transient --max-txn-length 3"),
    ],
)
def test_a_stored_command_gets_the_current_flags_and_names(model, stored, current):
    assert migrate_arguments(stored.split(), None, lambda _: model) == current.split()
    assert migrate_arguments(stored.split(), "0.10.0", lambda _: model) == stored.split()


def test_the_table_leads_from_a_former_name_to_a_current_one():
    table = json.loads(Path(migration.__file__).with_name("former_names.json").read_bytes())
    assert set(table) <= set(models.names())
    assert [name for renames in table.values() for name in renames.values() if name in renames] == []
