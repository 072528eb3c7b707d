"""Render the statistics of a history as HTML, for the page of `dscheck stats`.

`render_dashboard` returns, from top to bottom: tiles with the main figures; charts of latency, throughput and
concurrency over time; a table of the functions; and a bar for each of the busiest keys. The charts have one
point per time slice, so the page does not grow with the history.
"""

from collections.abc import Iterator
from html import escape
from typing import Final

from dscheck.common.formatting import plural
from dscheck.common.text import escape_unprintable
from dscheck.histories.statistics.charts import (
    Chart,
    fit_linear_scale,
    fit_log_scale,
    render_bars,
    render_range,
)
from dscheck.histories.statistics.measures import (
    FunctionMeasures,
    Load,
    OverTime,
    Period,
    Statistics,
    describe_littles_law,
    format_seconds,
)

_MAX_BANDS: Final = 200


def render_dashboard(statistics: Statistics) -> str:
    parts = list(_render_tiles(statistics))
    if statistics.over_time and statistics.span:
        parts += _render_charts(statistics, statistics.over_time)
    else:
        parts += _render_lack_of_times(statistics)
    parts += _render_function_table(statistics)
    if statistics.load:
        parts += _render_load(statistics.load)
    return "\n".join(parts)


def _render_tiles(statistics: Statistics) -> Iterator[str]:
    tiles = [("transactions" if statistics.micro_operations else "operations", f"{statistics.operations:,}")]
    if statistics.throughput is not None:
        tiles.append(("ok per second", format_compact(statistics.throughput)))
    if statistics.latency:
        tiles += [
            ("median latency", format_seconds(statistics.latency.p50)),
            ("p99", format_seconds(statistics.latency.p99)),
        ]
    if statistics.concurrency:
        tiles.append(("mean concurrency", f"{statistics.concurrency.mean:.3g}"))
        tiles.append(("peak concurrency", f"{statistics.concurrency.most:,}"))
    if statistics.load:
        tiles.append(("keys", f"{statistics.load.keys:,}"))
    html = "".join(f"<div><b>{escape(value)}</b><span>{escape(name)}</span></div>" for name, value in tiles)
    yield f'<div class="tiles">{html}</div>'


def _render_lack_of_times(statistics: Statistics) -> Iterator[str]:
    if statistics.concurrency is None:
        yield '<p class="warning">This format records only the session order, so latency is unknown.</p>'
    else:
        yield '<p class="warning">This history has no times, so latency is unknown.</p>'


def _render_charts(statistics: Statistics, series: OverTime) -> Iterator[str]:
    span = series.width * len(series.ok)
    yield from _render_section(
        "Latency",
        '<i class="middle"></i>median <i class="p90"></i>to p90 <i class="p99"></i>to p99 '
        '<i class="most"></i>longest',
        "Successful operations by invocation time, on a logarithmic scale.",
        _render_latency_chart(series, span, statistics.bands),
    )
    ok, fail = ([count / series.width for count in counts] for counts in (series.ok, series.fail))
    totals = map(sum, zip(ok, fail, strict=True))
    chart = Chart("throughput over time", span, len(ok), fit_linear_scale(totals))
    _add_fault_bands(chart, statistics.bands)
    chart.add_columns(ok, None, "ok")
    chart.add_columns(fail, ok, "fail")
    legend = '<i class="ok"></i>ok <i class="fail"></i>fail'
    yield from _render_section(
        "Throughput", legend, "Completions per second.", chart.render(format_compact, format_axis_time)
    )
    chart = Chart("pending operations over time", span, len(ok), fit_linear_scale(series.open_most))
    _add_fault_bands(chart, statistics.bands)
    chart.add_area(series.open_mean, None, "p99")
    chart.add_line(series.open_most, "most")
    chart.add_line(series.open_mean, "mean")
    note = "Pending operations: invoked but not yet completed."
    if statistics.little:
        note += f" Little's law: {describe_littles_law(statistics.little)}."
    legend = '<i class="middle"></i>mean <i class="most"></i>peak'
    yield from _render_section("Concurrency", legend, note, chart.render(format_compact, format_axis_time))


def _render_latency_chart(series: OverTime, span: float, bands: tuple[Period, ...]) -> str:
    chart = Chart("latency over time", span, len(series.ok), fit_log_scale([*series.p50, *series.most]))
    _add_fault_bands(chart, bands)
    chart.add_area(series.p99, series.p90, "p99")
    chart.add_area(series.p90, series.p50, "p90")
    chart.add_line(series.most, "most")
    chart.add_line(series.p50, "middle")
    return chart.render(format_seconds, format_axis_time)


def _add_fault_bands(chart: Chart, bands: tuple[Period, ...]) -> None:
    for band in bands[:_MAX_BANDS]:
        chart.add_band(band.name, band.begin, band.end)


def _render_section(title: str, legend: str, note: str, svg: str) -> Iterator[str]:
    yield f'<section><div class="title"><h2>{escape(title)}</h2><span class="key">{legend}</span></div>'
    yield f'<p class="note">{escape(note)}</p>{svg}</section>'


def _render_function_table(statistics: Statistics) -> Iterator[str]:
    latencies = [function.latency for function in statistics.functions if function.latency]
    # Each row ends with a small chart of its latencies. All share one axis, which has these two ends.
    ends = (
        min((latency.least for latency in latencies), default=0.0),
        max((latency.p99 for latency in latencies), default=0.0),
    )
    head = ["function", "ok", "fail", "info"]
    if latencies:
        head += ["mean", "p50", "p90", "p99", "longest", "shortest to p99"]
    cells = "".join(f"<th>{name}" for name in head)
    yield f'<section><h2>Functions</h2><div class="wide"><table><thead><tr>{cells}</tr></thead><tbody>'
    yield from (_render_function_row(function, ends) for function in statistics.functions)
    yield "</tbody></table></div>"
    if statistics.micro_operations:
        counts = ", ".join(f"{count:,} {kind}" for kind, count in statistics.micro_operations)
        yield f'<p class="note">Micro-operations: {escape(counts)}.</p>'
    if statistics.concurrency and statistics.concurrency.unreturned:
        unreturned = plural(statistics.concurrency.unreturned, "operation")
        yield f'<p class="note">{unreturned} never returned: pending until the end, with no latency.</p>'
    yield "</section>"


def _render_function_row(function: FunctionMeasures, ends: tuple[float, float]) -> str:
    name = escape(escape_unprintable(function.name))
    counts = (
        f"<td>{function.ok:,}<td{' class=bad' if function.fail else ''}>{function.fail:,}"
        f"<td{' class=open' if function.info else ''}>{function.info:,}"
    )
    latency = function.latency
    if latency is None:
        return f"<tr><th>{name}{counts}</tr>"
    times = "".join(
        f"<td>{format_seconds(time)}"
        for time in (latency.mean, latency.p50, latency.p90, latency.p99, latency.most)
    )
    return (
        f"<tr><th>{name}{counts}{times}<td>{render_range(latency.least, latency.p50, latency.p99, ends)}</tr>"
    )


def _render_load(load: Load) -> Iterator[str]:
    if load.keys < 2:
        return
    rows = [
        (
            entry.key,
            float(entry.reads),
            float(entry.others),
            f"{entry.reads + entry.others:,}  {(entry.reads + entry.others) / load.operations:.1%}",
        )
        for entry in load.top
    ]
    note = (
        f"{plural(load.keys, 'key')}; the top {len(load.top)} have {load.top_share:.0%} of "
        f"{load.operations:,} accesses. Gini coefficient {load.gini:.2f} (0: uniform, 1: a single hot key)."
    )
    legend = '<i class="reads"></i>reads <i class="others"></i>others'
    yield from _render_section("Keys", legend, note, render_bars(rows, "accesses per key"))


def format_tooltips(series: OverTime) -> list[str]:
    tooltips = []
    for index in range(len(series.ok)):
        rows = [
            (
                "time",
                f"{format_axis_time(index * series.width)} to {format_axis_time((index + 1) * series.width)}",
            ),
            ("ok", f"{format_compact(series.ok[index] / series.width)}/s ({series.ok[index]:,})"),
            ("fail", f"{series.fail[index]:,}"),
            ("open", f"{series.open_mean[index]:.3g} on average, {series.open_most[index]:,} at most"),
        ]
        p50, p90, p99, maximum = series.p50[index], series.p90[index], series.p99[index], series.most[index]
        if p50 is not None and p90 is not None and p99 is not None and maximum is not None:
            rows.append(
                (
                    "latency",
                    f"p50 {format_seconds(p50)}, p90 {format_seconds(p90)}, "
                    f"p99 {format_seconds(p99)}, max {format_seconds(maximum)}",
                )
            )
        tooltips.append("\n".join(f"{name:<8}{text}" for name, text in rows))
    return tooltips


def format_compact(value: float) -> str:
    """Format a number compactly, such as 12k or 1.5M. Thousands are written out below 10,000."""
    for unit, size in (("G", 1e9), ("M", 1e6), ("k", 1e3)):
        if value >= 10 * size or (value >= size and unit != "k"):
            return f"{value / size:.3g}{unit}"
    return f"{value:,.0f}" if value >= 100 else f"{value:.3g}"


def format_axis_time(seconds: float) -> str:
    if seconds == 0:
        return "0"
    return format_seconds(seconds) if seconds < 120 else f"{seconds / 60:,.4g} min"
