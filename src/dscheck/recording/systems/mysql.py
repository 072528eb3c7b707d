"""MySQL. It shares its protocol and driver with MariaDB."""

from __future__ import annotations

from pathlib import Path
from typing import ClassVar

from dscheck.recording.processes import run_setup_command
from dscheck.recording.systems.mariadb import MariaDB
from dscheck.recording.systems.programs import Program


class MySQL(MariaDB):
    """Its repeatable read is weaker than snapshot isolation: writes see what was committed since."""

    name = extra = "mysql"
    levels: ClassVar = dict.fromkeys(
        ("repeatable-read", "read-committed", "read-uncommitted", "serializable"), "START TRANSACTION"
    )
    consistency_names: ClassVar = {}
    server_program = Program(
        "mysqld", "mysql-server", "MySQL", ("usr/sbin",), "install conda-forge's or Oracle's mysql-server"
    )

    def _init_data_folder(self, server: Path, data: Path) -> list[str]:
        options = [*self._list_folder_options(data), "--innodb-buffer-pool-size=64M"]
        options += ["--loose-innodb-redo-log-capacity=16M", "--performance-schema=OFF", "--skip-log-bin"]
        options += ["--auto-generate-certs=OFF", "--loose-sha256-password-auto-generate-rsa-keys=OFF"]
        options += [] if self.syncs else ["--innodb-flush-method=nosync"]
        run_setup_command([server, *options, "--initialize-insecure"], user="mysql")
        return [*options, "--loose-mysqlx=OFF"]  # the X plugin would listen on all interfaces
