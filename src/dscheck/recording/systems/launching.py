"""Starts and reaches a built-in system for a caller outside of a test run, as `@interleavings` is."""

from collections.abc import Mapping
from contextlib import ExitStack
from typing import TYPE_CHECKING, Any

from dscheck.recording.runtime import get_runtime
from dscheck.recording.systems.server_settings import ServerSettings
from dscheck.recording.systems.system import System

if TYPE_CHECKING:
    from dscheck.recording.systems.databases.sql_nodes import DatabaseServer


def launch[S: System](
    cls: type[S], cleanup: ExitStack, *, url: str = "", settings: Mapping[str, str] | None = None
) -> S:
    """Start a private server with these settings, or reserve a schema at `url`. Closing `cleanup` ends that.

    Unlike `System.started`, it leaves the handlers of signals alone. Raises DscheckError.
    """
    folder = cleanup.enter_context(get_runtime().create_folder())
    folder.chmod(0o755)  # the server may run as another user
    system = cls.identify(url)(folder, url=url)
    system.server_settings = ServerSettings(settings or {})
    cleanup.callback(system.stop)
    system._start_supported()
    return system


def connect_driver(system: DatabaseServer, url: str = "", **options: Any) -> Any:
    """Return a plain connection of the system's driver, to its primary or else to `url`. Raises DscheckError.

    The connection selects no schema or isolation level. `options` are passed to the driver.
    """
    with system.explain_errors():
        return system._open_node(url, **options) if url else system._open(**options)
