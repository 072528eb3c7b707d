"""Searches that merge equivalent states: by symmetry, or by a @view."""
