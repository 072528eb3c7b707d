"""Fixtures for all tests in this folder."""

from support.import_path import short_import_path  # noqa: F401
