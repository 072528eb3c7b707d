"""A history gives the same verdict however it is saved, and a damaged one is refused."""

from __future__ import annotations

import io
import json
import sys
from pathlib import Path
from random import Random

import pytest

from dscheck import verify
from dscheck.common.verdict import Verdict
from dscheck.histories.errors import HistoryError, WrongOption
from dscheck.histories.reading import read
from history_checker.histories import saved_forms
from history_checker.histories.saved_forms import COMPRESSORS, as_tar, as_workbook, as_zip
from support.command import dscheck

HEADER = "client,op,key,value,start,end\n"
PUT, GET = "ann,put,a,1,1,2\n", "bob,get,a,1,3,4\n"
ROW = '{"client": "ann", "op": "put", "key": "a", "value": 1, "start": 1, "end": 2}\n'
LOGFMT = "client=ann op=put key=a value=1 start=1 end=2\n"


def save(folder: Path, content: str | bytes, name: str = "run") -> Path:
    (folder / name).parent.mkdir(exist_ok=True)
    (folder / name).write_bytes(content.encode() if isinstance(content, str) else content)
    return folder / name


def generate_rows(random: Random, *, is_stale: bool) -> list[dict]:
    """Return sequential operations on a register. If `is_stale`, one read returns the previous value."""
    functions = ["put", "put", "get", *random.choices(["put", "get"], k=random.randrange(8))]
    rows, value = [], 0
    for step, function in enumerate(functions):
        value += function == "put"
        seen = value - (is_stale and step == 2)
        client = random.choice(["zoë", "bob", "cy"])
        rows.append({"client": client, "op": function, "key": "a", "value": seen})
        rows[-1] |= {"start": 2 * step + 0.5, "end": 2 * step + 1.25}
    return rows


@pytest.mark.sampled(82, ci=14)
@pytest.mark.parametrize("seed", range(120))
def test_verdict_does_not_depend_on_the_form(seed, tmp_path, monkeypatch):
    random = Random(seed)
    rows = generate_rows(random, is_stale=seed % 2 == 1)
    files = saved_forms.save_files(rows, random)
    if pack := random.choice([None, None, as_zip, as_tar]):
        files = {"archive": pack({f"run/{name}": content for name, content in files.items()})}
    paths = [save(tmp_path, content, name) for name, content in files.items()]
    source = random.choice([paths, paths if pack else tmp_path])
    if len(paths) == 1 and random.random() < 0.3:
        monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(paths[0].read_bytes())))
        source = "-"
    history = read(source)
    assert len(history) == len(rows)
    assert verify(history).verdict == (Verdict.VIOLATED if seed % 2 else Verdict.HOLDS)


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("seed", range(24))
def test_streaming_formats_are_normalised_out_of_core(seed, tmp_path):
    random, lines = Random(seed), []
    for row in generate_rows(random, is_stale=seed % 2 == 1):
        function = {"put": "write", "get": "read"}[row["op"]]
        for kind in ("invoke", "ok"):
            value = None if (kind, function) == ("invoke", "read") else row["value"]
            edn = f"{{:type :{kind}, :process 0, :f :{function}, :value {value or 'nil'}}}"
            lines.append(
                edn
                if seed % 4 < 2
                else json.dumps({"type": kind, "process": 0, "f": function, "value": value})
            )
    pack = random.choice([*COMPRESSORS.values(), lambda content: as_zip({"run.log": content})])
    file = save(tmp_path, pack(saved_forms.encode(saved_forms.as_log(lines, random), random)))
    expected = Verdict.VIOLATED if seed % 2 else Verdict.HOLDS
    assert verify(file).verdict == verify(file, disk=tmp_path).verdict == expected


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("text", "lines", "dropped"),
    [
        (f"Run 7\n\n{HEADER}{PUT}# pause\n{HEADER}{GET}", [4, 7], 3),
        (f"{HEADER}{PUT}op,client,key,value,start,end\nget,bob,a,1,3,4\n", [2, 4], 1),
        (f"starting\n\napp | {ROW}PASS\n", [3], 2),
        (f"level=info msg=starting\n{LOGFMT}", [2], 1),
    ],
)
def test_lines_keep_their_numbers_and_dropped_ones_are_counted(text, lines, dropped, tmp_path):
    history = read(save(tmp_path, text.replace("\n", "\r").encode("utf-16")))
    assert history.line.tolist() == lines
    assert sum(omission.count for omission in history.account.left_out) == dropped
    assert any(guess.override == "--encoding" for guess in history.account.guesses)


@pytest.mark.sampled(7)
@pytest.mark.parametrize(
    ("start", "line"),
    [
        *(
            (HEADER + PUT, line)
            for line in ("ann,put,a,2", "an", "5.5,6.5", "ann put a 2", "ann,,,,,", "# " + PUT[:-1])
        ),
        *(("go\n" + ROW, line) for line in (ROW[9:-1], "2}", LOGFMT[:-1], "PUT a=2 timed out", "put(a, 2)")),
        ("go\n" + ROW, "{'client': 'ann', 'op': 'put', 'key': 'a'}"),
        ("go\n" + ROW, '"op": "put", ' + ROW[:-1]),
        *((LOGFMT * 2, line) for line in (ROW[:-1], 'client=ann op=put key="a', "key=a value=2 start=1")),
    ],
)
def test_a_line_that_resembles_an_operation_is_refused(start, line, tmp_path):
    file = save(tmp_path, f"{start}{line}\n")
    with pytest.raises(HistoryError, match=r"line 3: (.*ignore_lines|invalid JSON)"):
        read(file)


def test_the_user_can_skip_lines_and_name_the_encoding(tmp_path):
    file = save(tmp_path, f"{HEADER}{PUT}retry: ann put a\n{GET}".replace("bob", "Łoś").encode("cp1250"))
    history = read(file, encoding="cp1250", ignore_lines="^retry")
    assert history.operation(1).process == "Łoś"
    assert "1 line (matched by --ignore-lines)" in map(str, history.account.left_out)
    assert dscheck("verify", file, "--encoding", "cp1250", "--ignore-lines", "^retry").exit_code == 0
    for options in ({"encoding": "zip"}, {"ignore_lines": "("}):
        with pytest.raises(WrongOption):
            read(file, **options)


def test_mixed_encodings_are_refused(tmp_path):
    content = f"{HEADER}ann,put,a,é,1,2\n".encode() + "bob,get,a,é,3,4\n".encode("cp1252")
    with pytest.raises(HistoryError, match="mixes UTF-8"):
        read(save(tmp_path, content))


@pytest.mark.slow
def test_other_lines_are_found_far_into_a_file(tmp_path):
    lines = [
        f'{{"process":0,"f":"write","argument":1,"call":{2 * n},"return":{2 * n + 1}}}\n' for n in range(9000)
    ]
    assert read(save(tmp_path, "".join([*lines[:-1], "PASS\n", lines[-1]]))).line[-1] == 9001
    with pytest.raises(HistoryError, match="line 9,001: the line looks like"):
        verify(save(tmp_path, "".join([*lines, lines[0][5:]])), disk=tmp_path)


def test_docker_joins_split_lines(tmp_path):
    entries = (json.dumps({"log": part, "stream": "stdout"}) for part in (ROW[:20], ROW[20:]))
    assert read(save(tmp_path, "\n".join(entries))).operation(0).argument == 1


CONTAINERS = {**COMPRESSORS, "zip": lambda data: as_zip({"a": data}), "tar": lambda data: as_tar({"a": data})}


@pytest.mark.sampled(5)
@pytest.mark.parametrize("name", list(CONTAINERS)[1:])
def test_every_container_is_limited_and_checked(name, tmp_path):
    packed = CONTAINERS[name]((HEADER + PUT + "\n" * 100_000).encode())
    with pytest.raises(HistoryError, match="max_size"):
        read(save(tmp_path, packed), max_size=50_000)
    with pytest.raises(HistoryError, match=r"damaged|cannot be read"):
        read(save(tmp_path, packed[:-12]))


def test_errors_name_the_member_of_an_archive(tmp_path):
    file = save(tmp_path, as_zip({"../ann.csv": HEADER + PUT, "bob.csv": HEADER + GET + ",get,a,1,5,6\n"}))
    with pytest.raises(HistoryError) as error:
        read(file)
    assert (error.value.file, error.value.line) == (str(file / "bob.csv"), 3)


@pytest.mark.parametrize(
    ("files", "message"),
    [
        ({"a.csv": HEADER + PUT, "b.csv": HEADER + PUT}, "at once"),
        ({"a.csv": HEADER + PUT, "b.csv": "name,total\nrun,4\n"}, "column is missing here"),
        (dict.fromkeys(["a.csv", "b.csv"], "client,op,value\n1,write,1\n"), "order of its rows is unknown"),
        (dict.fromkeys(["a.csv", "b.csv"], "type,op,value\ninvoke,write,1\nok,write,1\n"), "no times"),
    ],
)
def test_files_that_do_not_fit_together_are_refused(files, message, tmp_path):
    with pytest.raises(HistoryError, match=message):
        read([save(tmp_path, text, name) for name, text in files.items()])


def test_each_client_may_count_its_own_transactions(tmp_path):
    for name in ("ann.csv", "bob.csv"):
        save(tmp_path, f"txn,op,key,value\n1,w,{name},1\n1,r,{name},1\n", name)
    assert len(read(tmp_path)) == 2


@pytest.mark.sampled(3)
@pytest.mark.parametrize("fields", [{"value": 1}, {"argument": 1}, {"argument": 1, "process": None}])
def test_json_files_without_headers_share_a_clock(fields, tmp_path):
    for time, name in enumerate(["ann", "bob"]):
        row = {"process": name, "f": "write", "call": 2 * time, "return": 2 * time + 1} | fields
        save(
            tmp_path,
            json.dumps({name: cell for name, cell in row.items() if cell is not None}),
            f"{name}.jsonl",
        )
    history = read(tmp_path)
    assert history.ordered_in_time
    assert [history.operation(row).process for row in range(2)] == ["ann", "bob"]
    assert "clock=the same in all files" in map(str, history.account.guesses)


@pytest.mark.parametrize(("cell", "message"), [(1.7e18, "lost its precision"), ("=1+1", "a formula")])
def test_lossy_cells_of_a_workbook_are_refused(cell, message, tmp_path):
    file = save(tmp_path, as_workbook([HEADER.strip().split(","), ["ann", "put", "a", cell, 1, 2]]))
    with pytest.raises(HistoryError, match=f"line 2: value .*{message}"):
        read(file)
    with pytest.raises(HistoryError, match="max_size"):
        read(file, max_size=file.stat().st_size)


@pytest.mark.slow
def test_old_jepsen_folder_uses_history_txt(tmp_path):
    events = [
        "0\t:invoke\t:write\t1\n",
        "0\t:ok\t:write\t1\n",
        "0\t:invoke\t:read\tnil\n",
        "0\t:ok\t:read\tnil\n",
    ]
    log = save(
        tmp_path, "".join(f"10:00\tINFO\t[worker 0] jepsen.print: {event}" for event in events), "jepsen.log"
    )
    save(tmp_path, "".join(events), "history.txt")
    assert verify(tmp_path).verdict == verify(log).verdict == Verdict.VIOLATED


def test_titles_of_a_jepsen_log_are_skipped_unless_they_resemble_operations(tmp_path):
    events = "0\t:invoke\t:write\t1\n0\t:ok\t:write\t1\n"
    history = read(save(tmp_path, f"Nightly run\n\n# exported: 10:00\n{events}"))
    assert (history.line.tolist(), history.account.left_out[-1].count) == ([4], 2)
    for damaged in ("write\t1", "x\t:invoke\t:write\t1"):
        with pytest.raises(HistoryError, match="line 1"):
            read(save(tmp_path, f"{damaged}\n{events}"))


def test_a_nul_byte_in_a_table_is_named(tmp_path):
    with pytest.raises(HistoryError, match=r"line 2: .*NUL byte"):
        read(save(tmp_path, "client,op,value\nann\0,write,1\n"))


def test_clojure_extensions_are_read_and_stay_distinct(tmp_path):
    values = ["#:a{:b 1}", "#:c{:b 1}", '#"x\\d+"', "#'a/b", "#<Foo x>", '"#:a{"']
    lines = (
        f"{{:type :invoke, :process {n}, :f :write, :value {value}}}\n" for n, value in enumerate(values)
    )
    history = read(save(tmp_path, "".join(lines)))
    assert len(set(history.argument.tolist())) == len(values)
    assert history.operation(5).argument == "#:a{"
