"""The sequence diagram of a run.

In reading order:

    events     lists the messages, log lines, faults and phases of the run
    selection  reduces them to a readable number, and replaces the others by gaps
    drawing    the entry point, which draws them
"""

from dscheck.simulation.verdict.diagram.drawing import draw_sequence_diagram

__all__ = ["draw_sequence_diagram"]
