"""The catalogue: a folder per topic, a protocol per file, with wrong variants that it must catch."""

from dscheck.checker.catalogue import module, names, topics
from dscheck.checker.notation.revisions import at_revision

__all__ = ["at_revision", "module", "names", "topics"]
