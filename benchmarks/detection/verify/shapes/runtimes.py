"""The text logs of language runtimes and of test runners."""

from __future__ import annotations

from typing import Final

from benchmarks.detection.verify.files import Record, as_text, compact, json_lines, lines, pairs
from benchmarks.detection.verify.rows import Row
from benchmarks.detection.verify.shape import Event, pascal_case, shape

_DOTNET: Final = {"enqueue": "Enqueue", "dequeue": "TryDequeue", "push": "Push", "pop": "TryPop"}


@shape("queue stack", ".log", lines, functions=_DOTNET, field_case=pascal_case)
def nlog(r: Row) -> str:
    """The default layout, with the thread and all properties of the event."""
    error = r.by_outcome(None, "InvalidOperationException", "TimeoutException")
    fields = {"Collection": r.key, "Item": r.value, "Elapsed": f"00:00:0{r.took.seconds(7)}", "Error": error}
    properties = ", ".join(f"{name}={v}" for name, v in (fields | r.extras).items() if v is not None)
    level, message = ("ERROR", f"{r.f} failed") if error else ("INFO", f"{r.f} completed")
    return f"{r.end.sql(4)}|{level}|Soak.Worker|{r.client + 6}|{message}|{properties}"


@shape("counter deltas", ".log", lines, functions={"inc": "increment", "add": "increment", "read": "value"})
def elixir_logger(r: Row) -> str:
    """The default console format: the time of day, the metadata, the level and the message."""
    metadata = pairs({"pid": f"<0.{310 + r.client}.0>", "duration_us": r.took.us, **r.extras})
    arguments = f":{r.key}" + ("" if r.argument is None else f", {r.argument}")
    success = ":ok" if r.result is None else f"{{:ok, {r.result}}}"
    reply = r.by_outcome(success, "{:error, :overloaded}", "{:error, :timeout}")
    time = f"{r.end.format('%H:%M:%S')}.{r.end.fraction(3)}"
    level = r.by_outcome("info", "warning", "warning")
    return f"\n{time} {metadata} [{level}] Counter.{r.f}({arguments}) -> {reply}"


_REDIS: Final = {"enqueue": "LPUSH", "dequeue": "RPOP", "get": "GET", "put": "SET", "delete": "DEL"}


@shape("queue deletes expiry", ".log", lines, functions=_REDIS)
def ruby_logger(r: Row) -> str:
    """The standard library's logger in a middleware of a Redis client, with a process for each client."""
    words = [r.f, r.key, r.argument, *(["PX", r.call.ttl] if r.call.ttl else [])]
    command = " ".join(str(word) for word in words if word is not None)
    value = "nil" if r.result is None else f'"{r.result}"'
    success = {"SET": '"OK"', "LPUSH": r.random.randint(1, 4), "DEL": 1}.get(r.f, value)
    reply = r.by_outcome(success, "RedisClient::CannotConnectError", "RedisClient::ReadTimeoutError")
    level = r.by_outcome("INFO", "ERROR", "ERROR")
    prefix = f"{level[0]}, [{r.end.iso(6)[:-1]} #{5120 + r.client}] {level:>5} -- redis:"
    return f"{prefix} {command} => {reply} ({r.took.float_ms:.1f}ms) {pairs(r.extras)}"


@shape("stack lock", ".log", lines, functions={"acquire": "try_lock", "release": "unlock"})
def spdlog(r: Row) -> list[Event]:
    """A line before each call and one after it, with microseconds and the thread in the pattern."""
    call = f"op={r.f} name={r.key}"
    before = pairs({"arg": r.argument, **r.extras})
    after = pairs({"ret": r.result, "err": r.by_outcome(None, "EAGAIN", "ETIMEDOUT")})
    return [
        Event(time, f"[{time.sql(6)}] [stress] [info] [thread {88410 + r.client}] {text}")
        for time, text in ((r.start, f"begin {call} {before}"), (r.end, f"end {call} {after}"))
    ]


def _go_test_events(records: list[Record]) -> str:
    first, last = ({name: r[name] for name in ("Time", "Package", "Test")} for r in (records[0], records[-1]))
    head = [first | {"Action": "run"}, first | {"Action": "output", "Output": "=== RUN   TestConcurrent\n"}]
    summary = last | {"Action": "output", "Output": "--- PASS: TestConcurrent (0.84s)\n"}
    return json_lines([*head, *records, summary, last | {"Action": "pass", "Elapsed": 0.84}])


_GO: Final = {"read": "Load", "write": "Store", "cas": "CompareAndSwap"}


@shape("register cas", ".json", _go_test_events, functions=_GO)
def go_test_json(r: Row) -> Record:
    """`go test -json`, with one `t.Logf` for each call."""
    fields = {"worker": r.client, "op": r.f, "key": r.key, "old": r.expected, "new": r.written}
    fields |= {"got": as_text(r.result, "<nil>") if r.f != "Store" else None}
    fields |= {"start": r.start.ns, "took": f"{r.took.ns / 1e6:.6f}".rstrip("0").rstrip(".") + "ms"}
    fields |= {"err": r.by_outcome("<nil>", "too many requests", "context deadline exceeded"), **r.extras}
    return {
        "Time": r.end.iso(9, hours=1),
        "Action": "output",
        "Package": "example.com/store/integration",
        "Test": "TestConcurrent",
        "Output": f"    store_test.go:87: {pairs(fields)}\n",
    }


@shape("set ids", ".log", lines, functions={"generate": "nextId"})
def java_util_logging(r: Row) -> str:
    """`SimpleFormatter`: two lines for a record, whose message has the values of `System.nanoTime`."""
    header = f"{r.end.format('%b %d, %Y %-I:%M:%S %p')} com.example.it.StressTest invoke"
    start, end = (time.ns - 1_741_900_000 * 10**9 for time in (r.start, r.end))
    fields = {"thread": f"pool-1-thread-{r.client}", "method": r.f, "arg": r.argument, "returned": r.result}
    thrown = r.by_outcome(None, "RejectedExecutionException", "TimeoutException")
    fields |= {"thrown": thrown, "startNanos": start, "endNanos": end, **r.extras}
    text = ", ".join(f"{name}={as_text(value, 'null')}" for name, value in fields.items())
    return f"{header}\n{r.by_outcome('INFO', 'WARNING', 'WARNING')}: Invocation[{text}]"


@shape("bank lists", ".log", lines, functions={"read": "balances", "txn": "transaction"})
def pytest_log(r: Row) -> str:
    """The file of `--log-file`, with the time and the thread, and values as `%r` prints them."""
    argument, result = r.argument, r.result
    if r.f == "transaction":
        argument = list(argument)
        result = result and [(f, key, list(v) if isinstance(v, tuple) else v) for f, key, v in result]
    call = f"{r.f}({'' if argument is None else repr(argument)})"
    reply = r.by_outcome(f"returned {result!r}", "raised SerializationFailure", "raised TimeoutError")
    prefix = f"{r.end.sql(3).replace('.', ',')} INFO     Thread-{r.client} test_isolation.py:54"
    return f"{prefix} {call} {reply} in {r.took.seconds(4)}s {compact(r.extras) if r.extras else ''}"
