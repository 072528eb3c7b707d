"""Reasons to distrust a checker's result, which may make it undecided."""
