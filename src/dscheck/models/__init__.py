"""The catalogue: a folder per topic, a protocol per file, with wrong variants that it must catch.

The docstring of each folder says what its models are about.
"""

from dscheck.checker.catalogue import module, names, topics

__all__ = ["module", "names", "topics"]
