"""Following the advice in a message of the table reader or of a mapping ends that message."""

import re
import shlex

import pytest

from support.command import dscheck

ADVICE = re.compile(r"--(?:columns|functions|outcomes|ignore-lines|ignore) (?:'[^']*'|[^\s;]*[^\s;,])")
TIMES = ("start_ms,end_ms", "10,12", "20,22", "30,32")


def table(*rows, times=TIMES):
    return "".join(f"{row},{time}\n" for row, time in zip(rows, times, strict=False))


CASES = {
    # a part of the message: the log, and what the user fills in for each `...`
    "no column is the function": (table("client,verb,value", "a,write,1", "a,read,1"), ["verb"]),
    "need a key": (table("client,op,thing,value", "a,put,k,1", "a,get,k,1"), ["thing"]),
    "may be the key": (table("client,op,queue,value", "a,enqueue,p,1", "a,dequeue,q,"), []),
    "may be a part of the key": (table("client,op,tenant,key,value", "a,put,s,k,1", "a,get,t,k,"), []),
    "either the start or the end": (
        table("client,op,value", "a,write,1", "a,read,1", times=("ts_ms,took_ms", "10,1", "20,1")),
        [],
    ),
    "no column has the role returned": (
        table("client,op,value", "a,write,1", "a,read,1", times=("start,later", "1,2", "3,4")),
        ["later"],
    ),
    "may both be the value": (table("client,op,val,value", "a,write,1,1", "a,read,1,1"), []),
    "write has no argument": (table("client,op,data,result", "a,write,1,", "a,read,,1"), ["data"]),
    "is not an outcome": (table("client,op,value,status", "a,write,1,ok", "a,read,1,hit"), ["ok"]),
    "either 0 or 1 may mean success": (table("client,op,value,status", "a,write,1,0", "a,write,2,1"), []),
    "has both a value and a result": (table("client,op,value,result", "a,write,1,ok", "a,read,1,ok"), []),
    "the row has no function": (table("client,op,value", "a,write,1", "b,,2", "a,read,1"), ["^b"]),
    "no data type is recognised": (table("client,op,value", "a,save,1", "a,read,1"), ["save=write"]),
    "no built-in data type has the functions": (
        table("client,op,value,status", "a,save,1,ok", "a,read,1,hit"),
        ["write"],
    ),
    "no add has an argument": (table("client,op,arg,n,result", "a,add,null,1,", "a,read,,,[1]"), ["n"]),
    "may mean that the condition was false": (
        table(
            "client,op,key,value,if_version,version,error",
            "a,put,k,x,,1,",
            "a,put,k,y,1,,BadVersion",
            "a,get,k,x,,1,",
        ),
        [],
    ),
    "the lack of a column for the results": (
        table("client,op,total", "a,increment,1", "a,read,1"),
        ["total"],
    ),
    "the lines are logfmt": ("who=a act=write value=1\nwho=a act=read value=1\n", ["who", "act"]),
}


@pytest.mark.slow
@pytest.mark.parametrize("problem", CASES)
def test_the_option_in_a_message_settles_it(tmp_path, problem):
    text, answers = CASES[problem]
    log = tmp_path / ("calls.log" if "logfmt" in problem else "calls.csv")
    log.write_text(text)
    output = dscheck("verify", log).output
    advice = ADVICE.search(output, output.index(problem))[0]
    for answer in answers:
        advice = re.sub(r"OLD=NEW,\.\.\.|\.\.\.|REGEX", answer, advice, count=1)
    followed = dscheck("verify", log, *shlex.split(advice))
    assert problem not in followed.output
    assert "Usage:" not in followed.output


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "options"),
    [
        (CASES["no column is the function"][0], []),
        (CASES["no column is the function"][0].replace("write", "save"), ["--functions", "save=write"]),
        (table("client,verb,value", "a,add,1", "a,get,1"), ["--model", "counter"]),
    ],
)
def test_the_commands_for_a_draft_lead_to_a_verdict(tmp_path, monkeypatch, text, options):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "my calls.csv").write_text(text)
    drafting = re.search("`dscheck (.*)`", dscheck("verify", "my calls.csv", *options).output)[1]
    checking = re.search("then run: dscheck (.*)", dscheck(*shlex.split(drafting)).output)[1]
    assert dscheck(*shlex.split(checking)).exit_code == 0


def test_a_draft_lists_what_its_check_would_reject(tmp_path):
    log = tmp_path / "calls.csv"
    log.write_text(table("client,op,value", "a,save,1", "a,read,1"))
    assert "no data type is recognised" in dscheck("verify", log, "--draft-mapping", tmp_path / "m.py").output


def test_advice_for_a_mapping_names_no_option_of_tables(tmp_path):
    log, code = tmp_path / "calls.csv", tmp_path / "m.py"
    log.write_text("op\ncontains\n")
    code.write_text("from dscheck import Op\ndef read(record):\n    return Op(record['op'], 1, process=0)\n")
    assert "use result=... in the mapping" in dscheck("verify", log, "--mapping", code).output


@pytest.mark.slow
@pytest.mark.parametrize("options", [[], ["--columns", "invoked=time"]])
def test_the_advice_for_a_table_with_one_time_finds_a_stale_read(tmp_path, options):
    log, day = tmp_path / "calls.csv", "2026-03-02T09:00"
    log.write_text(f"time,client,op,value\n{day}:01,a,write,1\n{day}:02,a,write,2\n{day}:03,b,read,1\n")
    output = dscheck("verify", log, *options).output
    advice = ADVICE.search(output, output.index("that one time"))[0]
    assert "is not linearizable" in dscheck("verify", log, *shlex.split(advice)).output


@pytest.mark.sampled(6)
@pytest.mark.parametrize("line", ["client=a op={} value=1", '{{"client": "a", "op": "{}", "value": 1}}'])
@pytest.mark.parametrize("prefix", ["09:00:01 INFO", "INFO"])
def test_a_time_that_precedes_the_fields_leads_to_a_mapping(tmp_path, line, prefix):
    log = tmp_path / "calls.log"
    log.write_text("".join(f"{prefix} {line.format(function)}\n" for function in ("write", "read")))
    assert ("in a mapping: see --draft-mapping" in dscheck("verify", log).output) is (prefix != "INFO")


def test_a_table_of_produced_and_consumed_records_leads_to_a_mapping(tmp_path):
    log = tmp_path / "calls.csv"
    log.write_text(table("client,op,offset,value", "p,produce,0,a", "c,consume,0,a"))
    output = dscheck("verify", log, "--model", "log").output
    assert '--mapping FILE that returns Op("send", value, offset' in output
