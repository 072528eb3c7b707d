"""Export of a state graph to GraphML (Brandes et al. 2002), which Gephi, yEd and others read."""

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    import networkx as nx


def render_graphml(graph: nx.MultiDiGraph[int]) -> str:
    """Return the file's text. The variables of a state become attributes of its node."""
    import networkx as nx

    flat: nx.MultiDiGraph[int] = nx.MultiDiGraph()
    if reason := graph.graph.get("incomplete"):
        flat.graph["incomplete"] = reason
    for node, data in graph.nodes(data=True):
        attributes = {
            "initial": data["initial"],
            "messages": "\n".join(data["messages"]),
            "broken": ", ".join(data["broken"]),
            **data["variables"],
        }
        flat.add_node(node, **attributes)
    flat.add_edges_from(graph.edges(data=True))
    return "\n".join(nx.generate_graphml(flat)) + "\n"
