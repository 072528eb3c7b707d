"""Operations inside a JSON document or inside text cells, and logs that resemble another format."""

from __future__ import annotations

import csv
import json
from pathlib import Path
from typing import Any

import pytest

from dscheck import Op, mapping, verify
from dscheck.common.account import Guess
from dscheck.histories.errors import HistoryError
from dscheck.histories.reading import read

STALE_READ = [
    {"client": 1, "op": "put", "key": "x", "value": 1, "start_ms": 10, "end_ms": 15},
    {"client": 1, "op": "put", "key": "x", "value": 2, "start_ms": 20, "end_ms": 25},
    {"client": 2, "op": "get", "key": "x", "value": 1, "start_ms": 30, "end_ms": 35},
]
HITS = [{"_index": "log", "_id": f"id{n}", "_source": record} for n, record in enumerate(STALE_READ)]


def save(path: Path, *values: Any, indent: int | None = None) -> Path:
    path.write_text("".join(json.dumps(value, indent=indent) + "\n" for value in values))
    return path


@pytest.mark.slow
@pytest.mark.parametrize("indent", [None, 2])
@pytest.mark.parametrize(
    ("document", "path"),
    [
        ({"seed": 5, "faults": [{"kind": "pause"}], "history": STALE_READ}, "history"),
        ({"took": 3, "hits": {"total": {"value": 3}, "hits": HITS}}, "hits.hits"),
        ({"type": "export", "result": STALE_READ}, "result"),
    ],
)
def test_the_only_list_of_operations_is_read(
    document: Any, path: str, indent: int | None, tmp_path: Path
) -> None:
    history = read(save(tmp_path / "log.json", document, indent=indent))
    assert Guess("records", path) in history.account.guesses
    assert history.line.tolist() == [1, 2, 3]
    assert verify(history, consistency=["linearizable"]).verdict.value == "violated"


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    "values",
    [
        [{"first": STALE_READ, "second": STALE_READ}],
        [{"objects": [{"name": "x", "history": STALE_READ}, {"name": "y", "history": STALE_READ}]}],
        [{"batch": STALE_READ}, {"batch": STALE_READ}],
        [{"at": 1, "message": json.dumps(record)} for record in STALE_READ],
        [{"at": 1, "message": "INFO client=1 op=put key=x value=1"}] * 2,
    ],
)
def test_other_wrappings_need_a_mapping(values: list[Any], tmp_path: Path) -> None:
    with pytest.raises(HistoryError, match=r"the operations are in.*--draft-mapping") as error:
        read(save(tmp_path / "log.json", *values))
    assert "columns" not in str(error.value)


def test_json_in_a_cell_of_csv_needs_a_mapping(tmp_path: Path) -> None:
    with (tmp_path / "log.csv").open("w") as file:
        csv.writer(file).writerows([["at", "message"], *enumerate(map(json.dumps, STALE_READ))])
    with pytest.raises(HistoryError, match=r"inside the text of message.*--draft-mapping"):
        read(tmp_path / "log.csv")


def test_one_page_of_results_is_refused(tmp_path: Path) -> None:
    with pytest.raises(HistoryError, match=r"hits\.hits has 3 records, but hits\.total is 250"):
        read(save(tmp_path / "log.json", {"hits": {"total": {"value": 250}, "hits": HITS}}))


@pytest.mark.slow
def test_a_second_list_with_keys_and_values_is_a_doubt(tmp_path: Path) -> None:
    document = {"history": [*STALE_READ[:2], {**STALE_READ[2], "value": 2}]}
    assert verify(save(tmp_path / "a.json", document)).verdict.value == "holds"
    document["at_the_end"] = [{"key": "x", "value": 1}]
    assert verify(save(tmp_path / "b.json", document)).verdict.value == "undecided"


READS_FIVE = [{**STALE_READ[2], "value": 5, "start_ms": 1, "end_ms": 2}, *STALE_READ[:2]]


@mapping(records="history", time_unit="ms")
def map_history(record: Any) -> Op:
    times = {"invoked": record["start_ms"], "returned": record["end_ms"]}
    return Op(record["op"], value=record["value"], key=record["key"], process=record["client"], **times)


@pytest.mark.sampled(7)
@pytest.mark.parametrize("options", [{}, {"mapping": map_history}], ids=["table", "mapping"])
@pytest.mark.parametrize(
    ("fields", "verdict"),
    [
        ({"initial": 5}, "holds"),
        ({"initial": 4}, "violated"),
        ({"initial": {"x": 5}}, "undecided"),
        ({"config": {"initialValue": 4}}, "undecided"),
        ({"before": 5}, "undecided"),
        ({"fixture": [{"x": "5"}]}, "undecided"),
        ({"seed": 4, "clients": 2, "initial": None}, "violated"),
    ],
)
def test_a_field_beside_the_list_may_have_initial_values(
    fields: Any, verdict: str, options: Any, tmp_path: Path
) -> None:
    path = save(tmp_path / "log.json", {**fields, "history": READS_FIVE})
    assert verify(path, consistency=["linearizable"], **options).verdict.value == verdict


@pytest.mark.slow
def test_such_a_field_excuses_only_the_keys_that_show_its_values(tmp_path: Path) -> None:
    stale = [{**record, "key": "y", "client": 5 + record["client"]} for record in STALE_READ]
    path = save(tmp_path / "log.json", {"before": 5, "history": READS_FIVE + stale})
    assert verify(path, consistency=["linearizable"]).verdict.value == "violated"


def test_such_a_field_can_be_settled_with_options(tmp_path: Path) -> None:
    path = save(tmp_path / "log.json", {"before": 5, "history": READS_FIVE})
    assert verify(path, consistency=["linearizable"], ignore=["before"]).verdict.value == "violated"
    assert verify(path, consistency=["linearizable"], ignore=["before"], initial=5).verdict.value == "holds"


def test_the_initial_value_of_one_document_is_not_that_of_another(tmp_path: Path) -> None:
    other = [{**record, "key": "y", "client": 5 + record["client"]} for record in READS_FIVE]
    first = save(tmp_path / "a.json", {"initial": 4, "history": STALE_READ[:2]})
    second = save(tmp_path / "b.json", {"initial": 5, "history": other})
    assert verify(read([first, second]), consistency=["linearizable"]).verdict.value == "undecided"


def test_documents_with_a_key_each_stay_apart(tmp_path: Path) -> None:
    records = [{name: cell for name, cell in record.items() if name != "key"} for record in STALE_READ]
    first = save(tmp_path / "a.json", {"key": "x", "history": [records[0], records[2]]})
    second = save(tmp_path / "b.json", {"key": "y", "history": [records[1]]})
    assert verify(read([first, second]), consistency=["linearizable"]).verdict.value == "holds"


def test_a_log_with_key_and_value_is_not_the_native_format(tmp_path: Path) -> None:
    path = save(tmp_path / "log.jsonl", *[{"level": "info", "msg": "put", "key": "x", "value": 1}] * 2)
    with pytest.raises(HistoryError) as error:
        read(path)
    assert "function" in str(error.value)
    assert "unknown field" not in str(error.value)


def test_the_error_for_other_text_points_to_a_mapping(tmp_path: Path) -> None:
    (tmp_path / "access.log").write_text(
        '10.0.0.1 - - [05/Jan/2026:10:00:00 +0000] "GET /kv/x HTTP/1.1" 200\n'
    )
    with pytest.raises(HistoryError, match=r"not recognised.*--draft-mapping"):
        read(tmp_path / "access.log")
