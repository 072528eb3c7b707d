"""The step in which a server that has crashed forgets what it had only in memory."""

from dscheck import Node, action, require, var, volatile


class Recovering(Node):
    """A service whose settings decide what a crash loses, so that `volatile` alone cannot express it.

    A crash resets `_is_running`, but not `_was_running`. The service then waits for the step `recover`.
    """

    _is_running: bool = volatile(False)
    _was_running: bool = var(False)

    @action
    def recover(self) -> None:
        """Start again after a crash, with what was on the disk."""
        require(self._has_crashed())
        self._is_running = True
        self._load_from_disk()

    def _load_from_disk(self) -> None:
        raise NotImplementedError

    def _has_crashed(self) -> bool:
        return self._was_running and not self._is_running

    def _wait_for_recovery(self) -> None:
        require(not self._has_crashed())

    def _use_memory(self) -> None:
        """Call this before each change that a crash may lose."""
        self._wait_for_recovery()
        self._is_running = self._was_running = True

    def _may_crash(self) -> bool:
        """Return whether it is worth the states to track what is not on the disk. In `setup`, all is."""
        return not self._model.in_setup and self.layout.can_happen("crash")
