"""Resolving the model, mutant and properties that a command line names, and deciding which code to trust.

Names of mutants and properties are matched regardless of case and separators.
"""

import os
import stat
import sys
from collections.abc import Collection, Iterable, Mapping
from contextlib import redirect_stdout
from pathlib import Path
from typing import Any

import click

from dscheck.checker.catalogue import UnknownModel, find, load_class, model_class
from dscheck.checker.notation.marks import declared_in
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.node_methods import may_be_node_property
from dscheck.checker.notation.properties import SELECTABLE
from dscheck.common.errors import DscheckError
from dscheck.common.packages import expand_dotted_name
from dscheck.common.spelling import resolve_name, suggest


def is_reference(text: str) -> bool:
    return is_in_catalogue(text) or ".py" in expand_dotted_name(text)


def is_in_catalogue(text: str) -> bool:
    return find(text) is not None


def load(reference: str) -> type[Model]:
    try:
        with redirect_stdout(sys.stderr):  # standard output may be JSON
            return model_class(reference)
    except UnknownModel as error:
        raise click.BadParameter(str(error), param_hint="MODEL") from error


def load_saved_model(saved: Path, origin: Mapping[str, Any], flag: str = "--model ") -> type[Model]:
    """Load a saved result's model, unless its file is untrusted.

    `origin` is the result's field `model`. `flag` is what the user types before a model of their choice.
    """
    package, _, module = origin["module"].rpartition(".")
    if package.startswith("dscheck.models."):
        return load(f"{module}:{origin['name']}")
    if origin["file"] is None:
        raise DscheckError(
            f"{origin['name']} was not defined in a file; specify its location with {flag}MODEL"
        )
    file = Path(origin["file"])
    if not is_trusted(file):
        raise click.UsageError(
            f"{saved} would run {file}, which is not in this folder. "
            f"If you trust that code, add {flag}{file}:{origin['name']}"
        )
    with redirect_stdout(sys.stderr):
        return load_class(file, origin["name"])


def is_trusted(file: Path) -> bool:
    """Return whether a file that a saved result names may be imported without an explicit `--model`.

    Importing a file runs its code, and the saved result may come from someone else. So the file must be in or
    below the working directory. Two cases are stricter:

    * If all users can write to that directory, as to /tmp, the file must also belong to this user.
    * If that directory is the home folder or above it, its subfolders include downloads. So the file must be
      directly in it.
    """
    cwd, path = Path.cwd(), file.resolve()
    home = Path(os.path.expanduser("~"))
    # On Windows, `stat` reports no owner, and every writable folder has the mode 777.
    is_shared = hasattr(os, "geteuid") and cwd.stat().st_mode & stat.S_IWOTH
    if is_shared and path.exists() and path.stat().st_uid != os.geteuid():
        return False
    return path.parent == cwd or (cwd in path.parents and cwd not in (home, *home.parents))


def mutant_of(model: type[Model], name: str) -> type[Model]:
    mutants = {mutant.__name__: mutant for mutant in model.mutants}
    return mutants[_resolve(model, "mutant", name, mutants)]


def resolve_properties(model: type[Model], names: Iterable[str]) -> tuple[str, ...] | None:
    """Return the exact names of the requested properties, or None (meaning all) if none is requested."""
    available = list_properties(model)
    resolved = (
        name if may_be_node_property(name) else _resolve(model, "property", name, available) for name in names
    )
    return tuple(resolved) or None


def list_properties(model: type[Model]) -> list[str]:
    return [str(method.name) for method in declared_in(model) if method.kind in SELECTABLE]


def _resolve(model: type[Model], kind: str, typed: str, names: Collection[str]) -> str:
    name = resolve_name(typed, names)
    if name is None:
        message = f"{model.__name__} has no {kind} {typed!r}. {suggest(typed, names)}"
        raise click.BadParameter(message, param_hint=f"--{kind}")
    return name
