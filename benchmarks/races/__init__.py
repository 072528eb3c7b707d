"""Publicly reported races of Python libraries, each with a buggy release and a fix."""
