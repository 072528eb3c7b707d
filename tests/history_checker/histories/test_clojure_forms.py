"""Anything that Clojure prints is accepted where dscheck does not use it."""

from __future__ import annotations

from pathlib import Path

import pytest

from dscheck.histories.errors import HistoryError
from dscheck.histories.normalize.objects import EDN, JSON, ObjectExtractor
from dscheck.histories.normalize.report import Report
from dscheck.histories.reading import read

STACK_TRACE = """#error {
 :cause "a ] and
a line"
 :via
 [{:type java.net.SocketException
   :at [java.net.Socket <init> "Socket.java" 2]}]
 :trace
 [[java.net.Socket <init> "Socket.java" 2]
  [jepsen.core$worker$fn__12 invoke "core.clj" 3]
  [clojure.lang.AFn run "AFn.java" 22]]}"""
FORMS = [
    *("##Inf", "##-Inf", "##NaN", "1N", "1M", "1/3", "1/0", "1e999", "0x" + "f" * 40, "-2r11", "1.2.3"),
    *(r"\a", r"\]", r"\"", r"\;", r"\\", r"\o101", r"\ud800", r"\newline", r'"\0\q\ud800"', r'#"[(\"]\d+"'),
    *("#'a/b", ":a@b", ":a^b", "::a", ":1", ":", "a.b$c"),
    *("'a", "@a", "`(~a ~@b)", "#(inc %)", "#=(a)", "#::{}"),
    '#object["[B" 0x1f "[B@1f"]',
    "#object[clojure.lang.Atom 0x2 {:status :ready, :val 1}]",
    "#<Atom@1: {:a #<core$a->b x>}>",
    "#:a{:b 1, :_/c 2}",
    "#_ #_ 1 2 3",
    "#_ ^:a 1 2",
    "^{:a 1} ^:b #^String [1]",
    "#a.Record{:b 1} ; a comment }\n",
    '#inst "2020" #_ 1',
    "#?(:clj 1)",
    '#{:a "a" a}',
    '[[{:a 1, "a" 2}]]',
    "[" * 300 + "]" * 300,
    STACK_TRACE,
]


def write_events(folder: Path, *events: str) -> Path:
    path = folder / "history.edn"
    path.write_text("".join(f"{{{event}}}\n" for event in events))
    return path


@pytest.mark.slow
def test_unused_forms_are_skipped(tmp_path: Path) -> None:
    events = []
    for number, form in enumerate(FORMS):
        events += [
            f":type :invoke, :f :write, :extra {form} :process 0, :value {number}",
            f":type :info, :f [:kill {number}], :process :nemesis, :value {form} ",
            f":error {form} [:key 1] {form} :type :ok, :f :write, :process 0, :value {number}",
        ]
    history = read(write_events(tmp_path, *events))
    assert history.argument.tolist() == list(range(len(FORMS)))
    assert not history.outcome.any()
    assert len(history.events) == len(FORMS)
    assert not [omission for omission in history.account.left_out if "line" in omission.what]


@pytest.mark.sampled(5)
@pytest.mark.parametrize("form", ["1/0", '#{:a "a"}', "[[1e999]]", "#?(:clj 1)", "#:a 1"])
def test_a_used_value_is_still_validated(tmp_path: Path, form: str) -> None:
    with pytest.raises(HistoryError, match="line 1"):
        read(write_events(tmp_path, f":type :invoke, :f :write, :process 0, :value {form}"))


@pytest.mark.sampled(3)
@pytest.mark.parametrize("form", ["[1", "#<A", '"a', "(1]", "#_"])
def test_a_damaged_unused_form_does_not_swallow_operations(tmp_path: Path, form: str) -> None:
    events = [f":type :invoke, :f :read, :process {process}" for process in range(3)]
    with pytest.raises(HistoryError):
        read(write_events(tmp_path, f"{events[0]}, :extra {form}", *events[1:]))


def test_namespaces_and_metadata_in_values(tmp_path: Path) -> None:
    forms = ["#:a{:b 1, :c/d 2, :_/e 3}", "^:m {:a/b 1, :c/d 2, :e 3}", "{:b 1, :c/d 2, :e 3}"]
    events = (f":type :invoke, :f :write, :process {n}, :value {form}" for n, form in enumerate(forms))
    first, second, third = read(write_events(tmp_path, *events)).argument
    assert first == second != third


def test_the_nemesis_of_a_log_may_print_anything(tmp_path: Path) -> None:
    path = tmp_path / "history.txt"
    path.write_text('0\t:invoke\t:read\tnil\n:nemesis\t:info\t["parts" :start]\t(cut off n1\n')
    assert [(event.name, event.detail) for event in read(path).events] == [
        ('["parts" :start]', "(cut off n1")
    ]


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("is_edn", "lines"),
    [
        (
            True,
            ["{:type :a}", "", "{:type :b, :c [[a]", "[b]]}", "started", "{:type :d}", "10:00 {:type :e}"],
        ),
        (False, ['{"a": 1}', "", '{"b":', "2}", "started", '{"d": 3}', '10:00 {"e": 4}']),
    ],
)
def test_objects_are_extracted_alike_from_any_chunks(is_edn: bool, lines: list[str]) -> None:
    text = "\n".join(lines * 2).encode()
    for size in range(1, len(text)):
        report = Report(Path("log"))
        chunks = (text[start : start + size] for start in range(0, len(text), size))
        extracted = b"".join(ObjectExtractor(EDN if is_edn else JSON, text, {}, report).extract(chunks))
        assert extracted == text.replace(b"started", b"").replace(b"10:00 ", b""), size
        assert (report.error, report.dropped.total()) == (None, 2)
