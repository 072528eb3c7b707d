"""Creates the machines on which servers run in simulated time.

Without namespaces, a server still has its own folder and simulated TCP, but no UDP and no System V memory.
"""

import os
from pathlib import Path
from shutil import rmtree
from tempfile import mkdtemp

from dscheck.common.errors import DscheckError
from dscheck.recording.runtime import get_runtime
from dscheck.simulation.machines.program import Program
from dscheck.simulation.machines.supervised import SupervisedHost


class ServerHost(SupervisedHost):
    """Raises UnsupportedError if machines cannot be supervised."""

    folder: Path | None = None
    """The parent of each run's real folder. A worker may be killed before it removes its own; `close` does.
    """

    def __init__(self) -> None:
        if get_runtime().is_simulated:  # the client program is importing the user's script
            raise DscheckError(
                "it starts a simulation while it is imported; put that below `if __name__ == '__main__':`"
            )
        super().__init__(Program(("/bin/sh",), {}))  # a placeholder: each machine gets its own program
        self.versions: dict[Path, str] = {}
        """What each server has printed for `--version`."""
        self.folder = Path(mkdtemp(prefix="dscheck-"))
        self.folder.chmod(0o755)  # a setup command may run as another user

    def close(self) -> None:
        super().close()
        if self.folder and os.getpid() == self._owner:
            rmtree(self.folder, ignore_errors=True)
