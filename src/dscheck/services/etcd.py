"""etcd: a linearizable store with two kinds of version.

A revision that grew with each write would give endless writes infinitely many states. So the store keeps only
the order of the latest writes, and gives a write its number when a client reads it, or that of a later one.
"""

from typing import Any, Literal

from dscheck import ModelError, Usage, simplification, var
from dscheck.checker.notation.variables import unordered
from dscheck.services.store import SpecificStore, Store


class Etcd(SpecificStore):
    """etcd. Its reads are current, and its data survives a crash. A TTL stands for a lease.

    There is no `increment`.

    Attributes:
        compares: The field that a version stands for. The default, "mod_revision", never repeats, and orders
            the writes of all keys. "version" counts the writes of a key, and starts again after a delete.
            Endless writes then need a `@bound`.
    """

    compares: Literal["mod_revision", "version"] = "mod_revision"

    _last_revision: int = var(1)
    _revisions: dict[str, int] = unordered(var({}))
    """The number of each key's latest write, if it has one."""
    _unnumbered: tuple[str, ...] = var(())
    """The other keys that were written, in the order of their latest writes."""

    _lacks_increment = "etcd"
    _lists_atomically = None  # type: ignore[assignment]
    _shares_no_leases = Store._shares_no_leases  # type: ignore[assignment]

    def version(self, key: str) -> Any:
        """Return the key's version, for a `@bound` or a property. A process calls `get_versioned`."""
        if self._counts_writes() or key not in self.data:
            return super().version(key)
        if key in self._unnumbered:
            return self._last_revision + 1 + self._unnumbered.index(key)
        return self._revisions.get(key, 1)

    def _reveal_version(self, key: str) -> Any:
        if key in self._unnumbered:
            count = self._unnumbered.index(key) + 1
            numbered = [(other, self.version(other)) for other in self._unnumbered[:count]]
            self._revisions.update(numbered)
            self._unnumbered = self._unnumbered[count:]
            self._last_revision += count
        return self.version(key)

    def _write(self, key: str, value: Any) -> None:
        if not self._counts_writes():
            self._revisions.pop(key, None)
            others = tuple(other for other in self._unnumbered if other != key)
            self._unnumbered = others if value is None else (*others, key)
        elif value is None:
            self._drop_new_versions(key)
        elif key in self.data:
            self._count_new_version(key)
        super()._write(key, value)

    def _counts_writes(self) -> bool:
        if self.compares not in ("mod_revision", "version"):
            raise ModelError(f'{self}.compares is {self.compares!r}; write "mod_revision" or "version"')
        return self.compares == "version"

    @simplification("the code compares the mod_revision in {self}", remedy='or set compares = "version"')
    def _compares_revisions(self, usage: Usage) -> bool:
        """Code that compares `version` needs `compares = "version"`."""
        return not self._counts_writes() and self._may_reuse_version(usage)

    @simplification("no transaction in {self} changes a key twice, or relies on having one revision")
    def _checks_no_transactions(self, usage: Usage) -> bool:
        """A transaction has one revision, and fails if it changes a key twice."""
        return self._has_own_methods()

    @simplification()
    def _reads_no_history(self) -> None:
        """A read may name an old revision."""
