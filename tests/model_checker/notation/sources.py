"""Models as source text, for syntax and names that only a newer Python has."""

from __future__ import annotations

import atexit
import sys
from itertools import count
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from dscheck import Model, Verdict, explore
from dscheck.common.importing import import_file
from support.doubts import list_doubts

HEADER = """
import copy
import heapq
from dataclasses import dataclass
from typing import *
from dscheck.checker.notation import *
from collections import Counter
if TYPE_CHECKING:
    import decimal
    from collections.abc import Buffer as Hidden
"""
_numbers = count()
_folder = TemporaryDirectory()
atexit.register(_folder.cleanup)


def load(source: str, first_line: str = "") -> Any:
    """Import source text from a file, since dscheck reads the source of methods."""
    file = Path(_folder.name, f"from_text_{next(_numbers)}.py")
    file.write_text(f"{first_line}{HEADER}{source}", "utf-8")
    module = import_file(file, file.stem)
    sys.path.remove(str(file.resolve().parent))
    return module


def count_states(model: Model) -> int:
    result = explore(model, deadlock=False, symmetry="off")
    assert result.verdict is Verdict.HOLDS, result
    assert not list_doubts(result), result
    return result.states
