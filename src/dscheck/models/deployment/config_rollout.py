"""A zero-downtime rolling deployment with a feature flag, and its rollback.

Old and new servers run side by side on the same data. The new version reads the new record format, but writes
it only when the flag is on, and the flag is enabled only after the last server is upgraded. A rollback
reverses these steps: disable the flag, rewrite the records, downgrade.

In 2012 Knight Capital deployed a new version to seven of eight servers, and enabled a flag that had another
meaning in the old version. The eighth server sent orders without limit, and the company lost 460 million
dollars in 45 minutes (SEC, release 34-70694, 2013).

There is one record and one flag, and operators see the state of all servers atomically.
"""

from typing import ClassVar, Literal

from dscheck import Count, Model, Node, action, always, mutant, param, recoverable, require, sometimes, var


class Server(Node):
    version: Literal["old", "new"] = var("old")
    flag: bool = var(False)
    """Its cached value of the feature flag."""


class ConfigRollout(Model):
    """Rolling deployment with a feature flag: no old server meets the new flag or record format."""

    pinned: ClassVar = (Count({}, 19, 157), Count({"servers": 4}, 79, 1_155))
    servers: int = param(2, "servers", least=2)

    flag: bool = var(False)
    """The feature flag in the configuration."""
    record: Literal["old", "new"] = var("old")
    """The format in which the shared record was last written."""

    def setup(self) -> None:
        self.make(Server, self.servers, "s")

    # -- servers

    @action
    def reload_config(self, s: Server) -> None:
        s.flag = self.flag

    @action
    def write(self, s: Server) -> None:
        self.record = "new" if self.writes_new(s) else "old"

    def writes_new(self, s: Server) -> bool:
        return s.version == "new" and s.flag

    # -- operators

    @action
    def roll_out(self, s: Server) -> None:
        s.version = "new"

    @action
    def switch_on(self) -> None:
        require(self.may_switch_on())
        self.flag = True

    @action
    def switch_off(self) -> None:
        self.flag = False

    @action
    def roll_back(self, s: Server) -> None:
        require(self.may_roll_back())
        s.version = "old"

    def may_switch_on(self) -> bool:
        return all(s.version == "new" for s in self.all(Server))

    def may_roll_back(self) -> bool:
        return self.is_off_everywhere() and self.record == "old"

    def is_off_everywhere(self) -> bool:
        return not self.flag and not any(s.flag for s in self.all(Server))

    # -- properties

    @always
    def flag_is_compatible(self, s: Server) -> bool:
        """No old server has the flag on, because it would misinterpret it."""
        return s.version == "new" or not s.flag

    @always
    def record_is_compatible(self, s: Server) -> bool:
        return s.version == "new" or self.record == "old"

    @recoverable
    def rollout_can_complete(self) -> bool:
        """The rollout can always be completed."""
        return self.record == "new" and all(s.flag for s in self.all(Server))

    @recoverable
    def rollback_can_complete(self) -> bool:
        """A rollback is always possible."""
        return all(s.version == "old" for s in self.all(Server))

    @sometimes
    def versions_coexist(self, a: Server, b: Server) -> bool:
        return a.version != b.version


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=ConfigRollout, breaks="flag_is_compatible", steps=3)
class IncompleteRollout(ConfigRollout):
    """The flag is enabled while one server still has the old version, as at Knight Capital."""

    def may_switch_on(self) -> bool:
        return sum(s.version == "new" for s in self.all(Server)) >= self.servers - 1


@mutant(of=ConfigRollout, breaks="record_is_compatible", steps=2)
class NoFeatureFlag(ConfigRollout):
    """The new version writes the new format without waiting for the flag."""

    def writes_new(self, s: Server) -> bool:
        return s.version == "new"


@mutant(of=ConfigRollout, breaks="record_is_compatible", steps=8)
class RollbackBeforeRewrite(ConfigRollout):
    """A server is downgraded while a record in the new format remains."""

    def may_roll_back(self) -> bool:
        return self.is_off_everywhere()


@mutant(of=ConfigRollout, breaks="flag_is_compatible", steps=6)
class RollbackBeforeReload(ConfigRollout):
    """A server is downgraded before all servers have reloaded the disabled flag."""

    def is_off_everywhere(self) -> bool:
        return not self.flag
