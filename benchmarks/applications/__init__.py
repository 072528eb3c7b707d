"""Documented failures of application libraries, each with a safe variant."""
