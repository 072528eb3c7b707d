"""One step of trace validation: the successors of a state under a reading, or why it has none."""
