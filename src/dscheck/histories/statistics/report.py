"""The report of `dscheck stats`: tables in the terminal, and charts on an HTML page.

A measurement that the history lacks the data for is None, and is left out.
"""

from collections.abc import Iterator, Sequence
from typing import Final

from dscheck.common.formatting import plural
from dscheck.common.report.tree import Block, Fact, Facts, Figure, Report, Row, Table
from dscheck.histories.statistics.measures import (
    FunctionMeasures,
    Latency,
    Load,
    Statistics,
    describe_littles_law,
    format_seconds,
)

_MAX_LISTED_KEYS: Final = 5
_BAR_WIDTH: Final = 30


def build_report(statistics: Statistics) -> Report:
    """Return the report as one `Figure`: a page draws its charts, and a terminal shows its `fallback`."""

    def draw_dashboard() -> str:
        from dscheck.histories.statistics.page import render_dashboard  # slow to import, and seldom needed

        return render_dashboard(statistics)

    blocks: list[Block] = [_tabulate_functions(statistics), Facts(list(_list_facts(statistics)))]
    if statistics.load and statistics.load.keys > 1:
        blocks.append(_tabulate_keys(statistics.load))
    dashboard = Figure(draw_dashboard, fallback=blocks)
    return Report(_format_headline(statistics), verdict=None, blocks=[dashboard])


def render_page(statistics: Statistics) -> str:
    """Return a self-contained HTML page."""
    from dscheck.common.report import html
    from dscheck.histories.statistics.page import format_tooltips

    tooltips = format_tooltips(statistics.over_time) if statistics.over_time else []
    return html.render_page(build_report(statistics), __package__, data=tooltips)


def _format_headline(statistics: Statistics) -> str:
    operations = plural(statistics.operations, "transaction" if statistics.micro_operations else "operation")
    processes = "1 process" if statistics.processes == 1 else f"{statistics.processes:,} processes"
    span = "" if statistics.span is None else f" in {format_seconds(statistics.span)}"
    return f"{statistics.name}: {operations} by {processes}{span} ({statistics.format})"


def _tabulate_functions(statistics: Statistics) -> Table:
    latency_titles = ["mean", "p50", "p90", "p99", "max"] if statistics.latency else []

    def build_row(name: str, functions: Sequence[FunctionMeasures], latency: Latency | None) -> Row:
        ok = sum(function.ok for function in functions)
        fail = sum(function.fail for function in functions)
        info = sum(function.info for function in functions)
        cells = [name, f"{ok:,}", f"{fail:,}", f"{info:,}"]
        if latency is None:
            cells += [""] * len(latency_titles)
        else:
            cells += map(format_seconds, (latency.mean, latency.p50, latency.p90, latency.p99, latency.most))
        return Row(cells)

    rows = [build_row(function.name, [function], function.latency) for function in statistics.functions]
    if len(rows) > 1 and statistics.latency:
        rows.append(build_row("all", statistics.functions, statistics.latency))
    header = ["", "ok", "fail", "info", *latency_titles]
    return Table(header, rows, right_aligned=range(1, len(header)))


def _list_facts(statistics: Statistics) -> Iterator[Fact]:
    if statistics.micro_operations:
        counts = ", ".join(f"{count:,} {kind}" for kind, count in statistics.micro_operations)
        mean = sum(count for _, count in statistics.micro_operations) / max(statistics.operations, 1)
        yield Fact("micro-operations", f"{counts}; {mean:.3g} per transaction")

    # Concurrency needs the order of all events, and throughput needs their times too.
    if statistics.concurrency is None:
        yield Fact("time", "this format records only the session order", "note")
    elif statistics.throughput is None:
        yield Fact("time", "this history records the order of events, but no times", "note")
    else:
        yield Fact("throughput", f"{statistics.throughput:,.4g} ok per second")

    if concurrency := statistics.concurrency:
        text = f"{concurrency.mean:.3g} pending on average, {concurrency.most:,} at most"
        if concurrency.unreturned:
            text += f", {plural(concurrency.unreturned, 'operation')} never returned"
        yield Fact("concurrency", text)
    if statistics.little:
        yield Fact("Little's law", describe_littles_law(statistics.little))

    if load := statistics.load:
        text = f"{plural(load.keys, 'key')}, Gini {load.gini:.2f}"
        if load.keys > 1:
            text += f"; the top {len(load.top)} have {load.top_share:.0%} of {load.operations:,} accesses"
        yield Fact("load", text)


def _tabulate_keys(load: Load) -> Table:
    most = load.top[0].reads + load.top[0].others
    rows = []
    for entry in load.top[:_MAX_LISTED_KEYS]:
        accesses = entry.reads + entry.others
        bar = "#" * max(1, round(_BAR_WIDTH * accesses / most))
        rows.append(Row([entry.key, f"{accesses:,}", bar]))
    return Table(["key", "accesses", ""], rows, right_aligned=[1])
