"""Rendering and export of small state graphs."""
