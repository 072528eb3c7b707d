"""Files of JSON objects."""

import json

import pytest

from dscheck import HistoryError, read
from dscheck.histories.sources.json_objects import read_objects


@pytest.mark.parametrize("bad", ['{"a": NaN}', r'{"a": "\ud800"}'])
@pytest.mark.parametrize(("before", "line"), [("", 1), ('{\n"a": 1\n}\n\n', 5)])
def test_an_unsupported_value_is_reported_at_the_line_of_its_object(before, bad, line, tmp_path):
    (file := tmp_path / "log.json").write_text(f"{before}{bad}\n")
    with pytest.raises(HistoryError) as raised:
        read_objects(file)
    assert raised.value.line == line


@pytest.mark.parametrize("indent", [None, 2])
def test_a_tagged_set_may_be_pretty_printed(indent, tmp_path):
    events = [
        {"process": 0, "type": "invoke", "f": "read", "value": None},
        {"process": 0, "type": "ok", "f": "read", "value": {"$set": [1, 2]}},
    ]
    (file := tmp_path / "history.json").write_text(json.dumps(events, indent=indent))
    assert read(file).operation(0).result == frozenset({1, 2})
