"""The search for a run of the model through a whole log, and the verdict that follows from it."""
