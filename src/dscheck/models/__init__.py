"""The catalogue: a folder per topic, a protocol per file, with wrong variants that it must catch.

The docstring of each folder says what its models are about. `_revisions/` lists how the models have changed
since their first release, and keeps their earlier forms.
"""

from dscheck.checker.catalogue import module, names, topics
from dscheck.checker.notation.revisions import at_revision

__all__ = ["at_revision", "module", "names", "topics"]
