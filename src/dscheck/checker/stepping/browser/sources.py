"""The files of a user's model: notices an edit, and imports them again.

Explanations quote the source, which must therefore stay that of the model in use, even while the file has a
syntax error. So the lines are pinned in `linecache`, and replaced only if the new model is accepted.
"""

import linecache
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from importlib import invalidate_caches
from importlib.util import cache_from_source
from pathlib import Path

from dscheck.checker.notation.model import Model
from dscheck.common.importing import sibling_modules
from dscheck.common.user_frames import PACKAGE


class Sources:
    """They are the model's file and the modules that were imported from its folder or package."""

    def __init__(self, model: Model, load: Callable[[], Model]) -> None:
        """`load` imports the model's file and sets up the model."""
        self._load = load
        self._contents: dict[Path, bytes | None] = {}
        """What each file had at the latest attempt to import it."""
        self._watch(type(model))

    @property
    def is_editable(self) -> bool:
        """False for a model of the catalogue."""
        return bool(self._contents)

    @property
    def has_changed(self) -> bool:
        return bool(self._list_changed())

    def _list_changed(self) -> list[Path]:
        return [file for file, content in self._contents.items() if _read(file) != content]

    @contextmanager
    def reloading(self) -> Iterator[Model]:
        """Yield the model as the files now define it. If that or the block fails, the former one remains."""
        for file in self._list_changed():
            self._contents[file] = _read(file)
            # Python trusts this cache if the file has the same size, and was changed in the same second.
            with suppress(OSError):
                Path(cache_from_source(str(file))).unlink()
        modules = {name: module for name, module in sys.modules.items() if self._is_own(module)}
        pinned = {str(file): linecache.cache.pop(str(file), None) for file in self._contents}
        for name in modules:
            del sys.modules[name]
        invalidate_caches()
        try:
            model = self._load()
            yield model
        except BaseException:
            sys.modules.update(modules)
            linecache.cache.update({name: entry for name, entry in pinned.items() if entry is not None})
            # The error may be in a file that the model did not import before.
            for folder in {file.parent for file in self._contents}:
                self._contents = {file: _read(file) for file in folder.glob("*.py")} | self._contents
            raise
        self._watch(type(model))

    def _is_own(self, module: object) -> bool:
        file = getattr(module, "__dict__", {}).get("__file__")
        return isinstance(file, str) and Path(file) in self._contents

    def _watch(self, cls: type[Model]) -> None:
        for module, file in sibling_modules(cls).items():
            if (
                module.__name__ != "__main__"
                and file.suffix == ".py"
                and PACKAGE not in file.resolve().parents
            ):
                self._contents.setdefault(file, _read(file))
                linecache.checkcache(str(file))
                # An entry without a time is never read again.
                linecache.cache[str(file)] = 0, None, linecache.getlines(str(file)), str(file)


def _read(file: Path) -> bytes | None:
    try:
        return file.read_bytes()
    except OSError:  # an editor may remove the file before it writes the new one
        return None
