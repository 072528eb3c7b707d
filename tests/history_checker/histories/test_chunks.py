"""The engine's reader gives the same result however its input is split into chunks."""

from __future__ import annotations

from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from dscheck._engine import ParseError, Reader
from support.corpus import CORPUS, needs_corpus
from support.sampling import scale_count

SAMPLES = {
    "json-lines": """{"dscheck":1}\r
{"type":"invoke","process":"ä","f":"x","value":[[1,"é\\u00e9"],{"a":-1.5e3}],"time":12}

{"type":"ok","process":"ä","time":123456,"value":true}
{"type":"note","event":"€"}""",
    "json": """ [ {"type":"invoke","f":"txn","value":[["r","x",null]],"process":10}
, {"type":"ok","process":10, "value":[["r","x",[1,22,{"€":null}]]]} ] """,
    "edn": """; a comment
[#jepsen.history.Op{:type :invoke, :f :txn, :value [[:r "€" #{1.5 22}] [:append :y ##NaN]],
 :process 10, :time 33} #_ {:type :ok} ,
{:type :ok :f :txn :value [[:r "€" [1 \\ä 3/4]] [:append #a/b :y ##NaN]]
 :process 10 :time 44, :error [1 {2 3}]}
^:m {:process :nemesis, :f [:a 1], :value #{:a "a"}, [1] #_ x ^{:b 1} #:n{:c #"\\d"},
 :d [#<A <b>> \\] 'e ##Inf]}
;end
]
""",
    "log": "INFO  jepsen.util - 0\t:invoke\t:cas\t[1 2]\nINFO  jepsen.core - x\n"
    "INFO  jepsen.util - 0\t:fail\t:cas\t[1 2]",
}


def parse_chunks(shape: str, chunks: list[bytes]) -> Any:
    reader = Reader(shape, jepsen=shape != "json-lines", strict=shape == "json-lines")
    try:
        for chunk in chunks:
            reader.feed(chunk)
        return reader.finish()
    except ParseError as error:
        return error.args


def split_at(text: bytes, offsets: list[int]) -> list[bytes]:
    ends = sorted({min(offset, len(text)) for offset in offsets} | {len(text)})
    return [text[begin:end] for begin, end in zip([0, *ends], ends, strict=False)]


@pytest.mark.sampled(3)
@pytest.mark.parametrize("shape", SAMPLES)
def test_samples_parse_the_same_at_every_split(shape: str) -> None:
    text = SAMPLES[shape].encode()
    unsplit = parse_chunks(shape, [text])
    assert isinstance(unsplit, dict), unsplit
    assert parse_chunks(shape, [bytes([byte]) for byte in text]) == unsplit
    for offset in range(len(text)):
        assert parse_chunks(shape, split_at(text, [offset])) == unsplit


@settings(max_examples=scale_count(300))
@given(data=st.data())
def test_mutated_samples_parse_the_same_in_chunks(data: st.DataObject) -> None:
    """An error occurs either way, but its message may depend on how much input was buffered."""
    shape = data.draw(st.sampled_from(sorted(SAMPLES)))
    text = SAMPLES[shape].encode()
    offset, size = data.draw(st.integers(0, len(text))), data.draw(st.integers(0, 9))
    text = text[:offset] + data.draw(st.binary(max_size=3)) + text[offset + size :]
    chunks = split_at(text, data.draw(st.lists(st.integers(0, len(text)), max_size=6)))
    chunked, unsplit = parse_chunks(shape, chunks), parse_chunks(shape, [text])
    assert chunked == unsplit or (isinstance(chunked, tuple) and isinstance(unsplit, tuple))


@needs_corpus
@settings(max_examples=scale_count(20))
@given(data=st.data())
def test_corpus_histories_parse_the_same_in_chunks(data: st.DataObject) -> None:
    name, shape = data.draw(
        st.sampled_from(
            [
                ("elle-cli/histories/jepsen/bank.edn", "edn"),
                ("knossos/data/multi-register/good/multi-register.edn", "edn"),
                ("elle-cli/histories/jepsen/counter.json", "json"),
                ("porcupine/test_data/jepsen/etcd_007.log", "log"),
            ]
        )
    )
    text = (CORPUS / name).read_bytes()
    chunks = split_at(text, data.draw(st.lists(st.integers(0, len(text)), max_size=40)))
    assert parse_chunks(shape, chunks) == parse_chunks(shape, [text])
