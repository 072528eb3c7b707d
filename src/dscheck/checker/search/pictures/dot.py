"""Export of a state graph to Graphviz."""

from collections.abc import Iterator
from typing import TYPE_CHECKING

from dscheck.checker.search.graph import format_caveat
from dscheck.checker.traces.pictures.dot import quote

if TYPE_CHECKING:
    import networkx as nx


def render_dot(graph: nx.MultiDiGraph[int]) -> str:
    """Return input for `dot -Tsvg`."""
    return "\n".join(["digraph states {", *(f"  {line}" for line in _render_lines(graph)), "}"]) + "\n"


def _render_lines(graph: nx.MultiDiGraph[int]) -> Iterator[str]:
    if caveat := format_caveat(graph):
        yield f'graph [label={quote(caveat)}, labelloc=t, fontname="monospace", fontsize=9];'
    yield 'node [shape=box, style="rounded,filled", fillcolor=white, fontname="monospace", fontsize=9];'
    yield 'edge [fontname="monospace", fontsize=9];'
    for node, data in graph.nodes(data=True):
        assignments = [f"{name} = {value}" for name, value in data["variables"].items()]
        label = "\n".join([*assignments, *data["messages"]])
        style = ", penwidth=3" if data["initial"] else ""
        if data["broken"]:
            style += ', fillcolor="#fbe3e0"'
        yield f"{node} [label={quote(label)}{style}];"
    for source, target, label in graph.edges(data="label"):
        yield f"{source} -> {target} [label={quote(label)}];"
