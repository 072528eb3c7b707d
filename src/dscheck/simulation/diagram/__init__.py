"""The sequence diagram of a run: its events are listed, reduced to a readable selection, and drawn."""

from dscheck.simulation.diagram.drawing import draw_sequence_diagram

__all__ = ["draw_sequence_diagram"]
