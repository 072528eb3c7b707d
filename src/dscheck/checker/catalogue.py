"""Finds a model's class from the reference that a user gives on the command line.

    raft                                   the main model of a catalogue module
    two-phase-commit:TransactionCommit     another model class of such a module
    TransactionCommit                      the same, if the catalogue has a class of that name
    ./mine.py, ./mine.py:Mine              the main model, or a named one, of a user's file
    shop.model, shop.model:Shop            the same, by the file's dotted name

The *main model* of a file is its only model that is not a mutant, or else the one that is named like the
file. A *model name* is that of a catalogue module, such as `two_phase_commit`, as opposed to a class name.
Names match whatever their case and separators.
"""

import inspect
import os
import re
import sys
from contextlib import suppress
from dataclasses import dataclass
from functools import cache
from importlib import import_module
from pathlib import Path
from types import ModuleType
from typing import Final

from dscheck.checker.notation.messages import explain_decorator
from dscheck.checker.notation.model import Model
from dscheck.common.errors import DscheckError
from dscheck.common.formatting import join_with_or
from dscheck.common.importing import find_top_folder, import_file, import_shadowed_modules
from dscheck.common.packages import expand_dotted_name
from dscheck.common.spelling import resolve_name, suggest

_PACKAGE: Final = "dscheck.models"
"""Each subpackage is a topic, and each of its modules is a model. They are imported only on demand."""
_MODULE_PREFIX: Final = "dscheck_model_"
"""Prepended to the module name of a user's file, if its own is taken."""
_PART_IMPORT: Final = re.compile(rf"^from ({_PACKAGE}\.\w+\._\w+) import (?:\([^()]*\)|.*)\n", re.MULTILINE)
"""Matches the import of a private module, which holds a part of a model."""


class UnknownModel(DscheckError):  # noqa: N818 - a public name
    """No model has the requested name."""


@cache
def topics() -> dict[str, list[str]]:
    """Return the model names of each topic, without importing the models."""
    root = Path(__file__).parent.parent / "models"
    return {
        topic: [file.removesuffix(".py") for file in _list_public(root / topic) if file.endswith(".py")]
        for topic in _list_public(root)
        if (root / topic / "__init__.py").exists()
    }


def _list_public(folder: Path) -> list[str]:
    return sorted(name for name in os.listdir(folder) if not name.startswith(("_", ".")))


def names() -> list[str]:
    return [name for models in topics().values() for name in models]


def module(name: str) -> ModuleType:
    topic_of = {name: topic for topic, models in topics().items() for name in models}
    return import_module(f"{_PACKAGE}.{topic_of[name]}.{name}")


def text_of(name: str) -> str:
    """Return the source of a catalogue model as one file, with its private modules inlined."""

    def inline_part(imported: re.Match[str]) -> str:
        # Drop the docstring, which is valid only at the top of a file.
        return inspect.getsource(import_module(imported[1])).split('"""', 2)[2].removeprefix("\n")

    return _PART_IMPORT.sub(inline_part, inspect.getsource(module(name)))


@cache
def index_classes() -> dict[str, str]:
    """Map each model class name of the catalogue to its model name. This imports all models."""
    return {name: model_name for model_name in names() for name in _find_models(module(model_name))}


def find(text: str) -> tuple[str, str] | None:
    """Resolve a reference to a catalogue model name and a class name (empty if it names no class).

    A reference is `raft`, `Raft`, `two-phase-commit:TransactionCommit`, or the name of any catalogue class.
    Return None if nothing matches.
    """
    prefix, _, name = text.partition(":")
    if model_name := resolve_name(prefix, names()):
        return model_name, name
    # What remains can only be a bare class name. Test its form first, because the index imports all models.
    if name or not prefix[:1].isupper():
        return None
    model_name = index_classes().get(prefix)
    return (model_name, prefix) if model_name else None


def model_class(reference: str) -> type[Model]:
    """Load the model class that a reference names: `raft`, `./mine.py` or `./mine.py:Mine`.

    Raises:
        UnknownModel: No catalogue model has that name.
        DscheckError: The file defines no such model.
    """
    reference = expand_dotted_name(reference)
    if ".py" in reference:
        location, _, name = reference.partition(".py:")
        return load_class(Path(f"{location}.py" if ".py:" in reference else reference), name)
    match = find(reference)
    if match is None:
        raise UnknownModel(f"no model is called {reference!r}. {_suggest_reference(reference)}")
    location, name = match
    return _select_model(module(location), location, name)


@dataclass(frozen=True, slots=True)
class Reference:
    file: str
    """A path, or a name of the catalogue."""
    name: str = ""
    """The class, unless it is the file's main model or one of its mutants."""
    mutant: str = ""
    """The class, if it is a mutant of the main model: the value for `--mutant`."""


def find_reference(cls: type[Model]) -> Reference | None:
    """Return the arguments that load a class; None if it cannot reliably be loaded from its file.

    The result is None for a class that is defined in a function, a notebook, the running script, or a module
    of a user's package that the user has imported.
    """
    defining = sys.modules.get(cls.__module__)
    location = getattr(defining, "__file__", None) or ""
    if defining is None or not location.endswith(".py") or cls not in _find_models(defining).values():
        return None
    path = Path(os.path.abspath(location))
    is_alone = cls.__module__ in (path.stem, f"{_MODULE_PREFIX}{path.stem}") and path.stem != "__main__"
    if cls.__module__.startswith(f"{_PACKAGE}.") and path.stem in names():
        location = path.stem
    elif is_alone or find_top_folder(defining):
        location = str(path)
    else:
        return None
    with suppress(DscheckError):  # there may be no main model
        main = _select_model(defining, location, "")
        if cls is main or cls in main.mutants:
            return Reference(location, mutant="" if cls is main else cls.__name__)
    return Reference(location, cls.__name__)


def _suggest_reference(reference: str) -> str:
    file = Path(f"{reference}.py")
    if re.fullmatch(r"\w+(\.\w+)+(:\w*)?", reference) and not os.path.exists(reference):
        return "There is no such module in this folder, in ./src or among the installed packages"
    path = format_path(file)
    if file.is_file():
        return f"Did you mean {path}?"
    if os.path.isdir(reference):
        example = min(Path(reference).glob("[!_]*.py"), default=Path(reference, "mine.py"))
        return f"It is a folder; name the model's file, such as {format_path(example)}"
    if os.path.exists(reference):
        return "The file of a model ends in .py"
    return f"{suggest(reference, names(), 'dscheck models')} For a file, write {path}"


def format_path(file: Path) -> str:
    """Format a path so that it cannot be mistaken for the name of a catalogue model."""
    return str(file) if file.is_absolute() else f"./{file}"


def load_class(path: Path, name: str) -> type[Model]:
    return _select_model(_import_model_file(path), str(path), name)


def _select_model(module: ModuleType, location: str, name: str) -> type[Model]:
    models = _find_models(module)
    if name:
        resolved = resolve_name(name, models)
        if resolved is None:
            raise DscheckError(f"{location} has no model {name}. {suggest(name, models)}")
        return models[resolved]
    if not models:
        raise DscheckError(
            f"{location} has no model: write `class {_main_class_name(module)}(Model): ...` in it"
        )
    # A model that is not a mutant has no `breaks`. If the file has no such model, prefer the classes that
    # inherit `breaks` from a mutant to those that set it themselves.
    candidates = (
        {key: cls for key, cls in models.items() if cls.breaks is None}
        or {key: cls for key, cls in models.items() if "breaks" not in vars(cls)}
        or models
    )
    first = next(iter(candidates))
    main = first if len(candidates) == 1 else resolve_name(_main_class_name(module), candidates)
    if main is None:
        choices = join_with_or(f"{location}:{candidate}" for candidate in candidates)
        raise DscheckError(f"{location} has several models: select {choices}")
    return candidates[main]


def _find_models(module: ModuleType) -> dict[str, type[Model]]:
    return {
        value.__name__: value
        for value in vars(module).values()
        if isinstance(value, type) and issubclass(value, Model) and value.__module__ == module.__name__
    }


def _main_class_name(module: ModuleType) -> str:
    return class_name(Path(module.__file__ or module.__name__).stem)


def class_name(stem: str) -> str:
    return "".join(part[:1].upper() + part[1:] for part in stem.split("_"))


def _import_model_file(path: Path) -> ModuleType:
    # For a file such as queue.py, this imports the standard module `queue` first. Its name is then taken, so
    # the file gets the prefix, and does not replace the standard module.
    import_shadowed_modules(path.parent)
    name = path.stem if path.stem not in sys.modules else f"{_MODULE_PREFIX}{path.stem}"
    try:
        return import_file(path, name)
    except DscheckError as error:
        if fix := explain_decorator(error.__cause__):
            error.args = (f"{error}; {fix}",)
        raise
