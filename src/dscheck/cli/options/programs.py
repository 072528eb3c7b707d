"""The options of every command that starts a program under test."""

from collections.abc import Callable
from functools import wraps
from typing import Any

from dscheck.cli.options.common import derive_option
from dscheck.cli.options.sections import stack
from dscheck.common.launching.access import ENV, WRITABLE, grant


def access_options(command: Callable[..., None]) -> Callable[..., None]:
    """Add `--env` and `--writable`. The command does not get them: they apply to all that it starts."""

    @wraps(command)
    def run(*arguments: Any, env: tuple[str, ...], writable: tuple[str, ...], **options: Any) -> None:
        with grant(env, writable):
            command(*arguments, **options)

    decorated: Callable[..., None] = stack(derive_option("env", ENV), derive_option("writable", WRITABLE))(
        run
    )
    return decorated
