"""Import of a user's Python file: a model, a specification or a system.

Whatever goes wrong becomes a DscheckError that names the user's line:

    mine.py, line 3: cannot be imported: NameError: name 'Nod' is not defined

The file's folder stays on `sys.path`, so that the file can import its neighbours.

A file is first imported by itself, as a script is, so no `__init__.py` runs. If that fails at an import of
the file's own package, relative or absolute, the file is imported again as a module of that package. If the
file would catch that failure, the package is tried first; if that fails, the file is refused, since a verdict
on its fallback would be about other code than the user expects.
"""

import io
import os
import sys
import traceback
from contextlib import contextmanager, suppress
from importlib import import_module
from importlib.machinery import ModuleSpec, PathFinder
from importlib.util import module_from_spec, spec_from_file_location
from pathlib import Path
from typing import TYPE_CHECKING, Final, NamedTuple

from dscheck.common.errors import DscheckError
from dscheck.common.packages import (
    add_to_path,
    find_top_after,
    find_top_for_guarded,
    find_top_for_late_imports,
    format_module_name,
    is_importable,
    list_guarded_imports,
    parse_file,
)
from dscheck.common.user_frames import frames_of, last_frame_in

if TYPE_CHECKING:
    import ast
    from collections.abc import Container, Iterator, Sequence
    from types import ModuleType


_ON_DEMAND: Final = (
    "array bisect bz2 concurrent decimal difflib fractions glob graphlib heapq html logging lzma mmap "
    "multiprocessing numbers pickle platform queue random select selectors shutil socket string struct "
    "subprocess tempfile uuid zlib"
)
"""Standard modules that dscheck may first import after a user's file, to keep start-up fast."""
_ON_DEMAND_FOR_HISTORIES: Final = "http pyexpat sqlite3 xml"
"""Modules that only the readers of histories need. Beside a model, the user's own files keep these names."""


class _FallbackError(DscheckError):
    """A file would run with its fallback, because its own package fails to import."""

    def __init__(self, file: Path, top: Path, error: BaseException) -> None:
        cause = f"{_locate(error, _find_failed_file(error, top) or file)}: {_describe(error)}"
        super().__init__(
            f"{file} would use its fallback, since its package {top.name} fails: {cause}; "
            "fix that, or remove the import of the package if the fallback is what you want to check"
        )


class _Imported(NamedTuple):
    module: ModuleType
    top: Path | None
    """The top folder of its package; None if it needs none."""
    source: bytes

    @property
    def is_loaded(self) -> bool:
        return sys.modules.get(self.module.__name__) is self.module


_imported: Final[dict[Path, _Imported]] = {}
"""The latest import of each of the user's files."""


class _ImportedFiles:
    """Gives an import of a user's file, under any name, the module that was already made from it.

    A second copy would have other classes, so that `is` and `isinstance` would fail in silence.
    """

    def __init__(self, module: ModuleType) -> None:
        self._module = module

    @classmethod
    def register(cls, file: Path, module: ModuleType, top: Path | None) -> None:
        if file in _imported and _imported[file].module is not module:
            cls.forget(file)
        _imported[file] = _Imported(module, top, file.read_bytes())
        if cls not in sys.meta_path:
            sys.meta_path.insert(0, cls)

    @staticmethod
    def forget(file: Path) -> None:
        """Remove the module of a file, under all its names. The file may have been edited since."""
        former = _imported.pop(file).module
        for name in [name for name, value in list(sys.modules.items()) if value is former]:
            del sys.modules[name]

    @classmethod
    def find_spec(cls, name: str, path: Sequence[str] | None, target: object = None) -> ModuleSpec | None:
        for file, imported in _imported.items():
            if target is None and imported.is_loaded and file.stem == name.rpartition(".")[2]:
                spec = PathFinder.find_spec(name, path)
                if spec and _is_from_file(spec.origin, file):
                    return ModuleSpec(name, cls(imported.module), origin=spec.origin)  # type: ignore[arg-type]
        return None

    def create_module(self, spec: ModuleSpec) -> None:
        return None

    def exec_module(self, placeholder: ModuleType) -> None:
        sys.modules[placeholder.__name__] = self._module


def import_shadowed_modules(folder: Path) -> None:
    """Import each standard module that a file in the folder, such as `queue.py`, would hide.

    Once the folder is on `sys.path`, a first `import queue` in dscheck would get the user's file. If the
    standard module is imported before, later imports find it in `sys.modules`.
    """
    names = _ON_DEMAND.split()
    if "dscheck.histories.reading" in sys.modules:
        names += _ON_DEMAND_FOR_HISTORIES.split()
    for name in names:
        if os.path.exists(folder / f"{name}.py") or os.path.exists(folder / name):
            with suppress(ImportError):  # Python can be built without the compression libraries
                import_module(name)


def import_file(path: Path, name: str) -> ModuleType:
    """Import a file as the module `name`, or under its dotted name if it needs its package.

    Raises DscheckError if it is missing or fails to import.
    """
    if not path.is_file():
        raise DscheckError(f"there is no file {path}")
    import_shadowed_modules(path.resolve().parent)
    try:
        with _without_stdin():
            return _import_alone_or_in_package(path.resolve(), name)
    except KeyboardInterrupt, _FallbackError:
        raise
    except BaseException as error:  # SystemExit too: the file must not set dscheck's exit status
        # The `__init__.py` of its package may have failed before the file has run.
        files = (path, *(folder / "__init__.py" for folder in path.resolve().parents))
        failed = next((file for file in files if last_frame_in(error, file)), path)
        raise DscheckError(f"{_locate(error, failed)}: {_describe(error)}") from error


def find_top_folder(module: ModuleType) -> Path | None:
    """Return the top folder of the package that `import_file` gave a module; None if it needed none."""
    return next((imported.top for imported in _imported.values() if imported.module is module), None)


def _import_alone_or_in_package(file: Path, name: str) -> ModuleType:
    top = None
    if (former := _imported.get(file)) and former.top and former.is_loaded:
        if former.source == file.read_bytes():  # other modules of the package may refer to its classes
            return former.module
        top = former.top
        _ImportedFiles.forget(file)
        _forget_modules(top, kept=())
    tree = parse_file(file)
    if top is None and (guarded := find_top_for_guarded(tree, file)):
        loaded, search_path = set(sys.modules), list(sys.path)
        try:
            module = _import_in_package(file, guarded)
        except (Exception, SystemExit) as error:
            sys.path[:] = search_path
            _forget_modules(guarded, kept=loaded)
            if _find_failed_file(error, guarded) == file:
                raise
            raise _FallbackError(file, guarded, error) from error
    else:
        module = _import_with_needed_top(file, name, tree, top)
    _refuse_caught_failure(module, file, tree)
    return module


def _refuse_caught_failure(module: ModuleType, file: Path, tree: ast.Module) -> None:
    """Repeat the file's guarded imports, and raise _FallbackError if a module of its package fails.

    An import that has succeeded runs no code again. A module may be absent, since that is what a fallback is
    for.
    """
    for top, imports in list_guarded_imports(tree, file):
        namespace = {name: getattr(module, name, None) for name in ("__name__", "__package__", "__spec__")}
        try:
            exec(compile(imports, "<guarded imports>", "exec", dont_inherit=True), namespace)
        except (Exception, SystemExit) as error:
            if _find_failed_file(error, top):
                if file in _imported:  # or the next import would return it
                    _ImportedFiles.forget(file)
                raise _FallbackError(file, top, error) from error


def _find_failed_file(error: BaseException, top: Path) -> Path | None:
    """Return the innermost file of a package that an error comes from."""
    names = [error.filename or ""] if isinstance(error, SyntaxError) else []
    names += [frame.filename for frame in frames_of(error)]
    files = (Path(name).resolve() for name in names if name.endswith(".py"))
    return next((file for file in files if top in file.parents), None)


def _import_with_needed_top(file: Path, name: str, tree: ast.Module, top: Path | None) -> ModuleType:
    """Import a file with the top folder `top`, if any, and then with each one that an error calls for."""
    tried = set()
    while True:
        loaded, search_path = set(sys.modules), list(sys.path)
        try:
            return _import_alone(file, name, tree) if top is None else _import_in_package(file, top)
        except ImportError as error:
            tried.add(top)
            needed = find_top_after(error, file)
            if needed is None or needed in tried:
                raise
        sys.path[:] = search_path
        _forget_modules(top or file.parent, kept=loaded)
        top = needed


def _import_alone(file: Path, name: str, tree: ast.Module) -> ModuleType:
    spec = spec_from_file_location(name, file)
    assert spec is not None
    assert spec.loader is not None
    module = module_from_spec(spec)
    sys.modules[name] = module  # annotations and dataclasses are looked up there
    sys.path.insert(0, str(file.parent))
    loaded = set(sys.modules)
    spec.loader.exec_module(module)
    for other in (sys.modules[new] for new in sys.modules.keys() - loaded):
        if _is_from_file(getattr(other, "__dict__", {}).get("__file__"), file):
            return other  # a module has imported the file back, and uses the classes of that copy
    top = None if "." in name else find_top_for_late_imports(tree, file)
    has_joined = top is not None and _join_package(module, file, top)
    _ImportedFiles.register(file, module, top if has_joined else None)
    return module


def _is_from_file(origin: object, file: Path) -> bool:
    return isinstance(origin, str) and origin.endswith(file.name) and Path(origin).resolve() == file


def _join_package(module: ModuleType, file: Path, top: Path) -> bool:
    """Let a module import from its package later, and return whether it can. This imports nothing."""
    add_to_path(top.parent)
    if not is_importable(top):
        return False
    spec = spec_from_file_location(format_module_name(file, top, top.name), file)
    assert spec is not None
    module.__spec__, module.__package__ = spec, spec.parent
    return True


def _import_in_package(file: Path, top: Path) -> ModuleType:
    import_shadowed_modules(top.parent)
    add_to_path(top.parent)
    add_to_path(file.parent)
    package = top.name if is_importable(top) else _import_hidden_package(top)
    module = import_module(format_module_name(file, top, package))
    _ImportedFiles.register(file, module, top)
    return module


def _import_hidden_package(top: Path) -> str:
    """Import a folder whose name means another module, such as an installed copy. Return its name."""
    name = top.name.replace(".", "_")
    while name in sys.modules or name in sys.stdlib_module_names:
        if str(top) in getattr(sys.modules.get(name), "__path__", ()):
            return name
        name = f"dscheck_package_{name}"
    start = top / "__init__.py"
    spec = spec_from_file_location(name, start) if start.is_file() else ModuleSpec(name, None)
    assert spec is not None
    spec.submodule_search_locations = [str(top)]
    sys.modules[name] = package = module_from_spec(spec)
    try:
        if spec.loader and start.is_file():
            spec.loader.exec_module(package)
    except BaseException:
        del sys.modules[name]
        raise
    return name


def _forget_modules(folder: Path, kept: Container[str]) -> None:
    """Remove the modules that were imported from a folder, or as its members, from `sys.modules`."""
    forgotten = []
    for name, module in list(sys.modules.items()):
        attributes = {} if name in kept else getattr(module, "__dict__", {})
        for place in filter(None, attributes.get("__path__") or [attributes.get("__file__")]):
            # A library in a subfolder, as in a virtual environment, lies deeper than its name says.
            if folder in (Path(place), *Path(place).parents[: name.count(".") + 1]):
                forgotten.append(name)
    for name in forgotten:
        sys.modules.pop(name, None)


def load_subclass[T](path: Path, name: str, base: type[T]) -> type[T]:
    """Import a file and return its subclass of `base` called `name`, or its only one if `name` is empty.

    Raises:
        DscheckError: the import fails, or there is no such class, or several.
    """
    noun = base.__name__.lower()
    module_name = f"dscheck_{noun}_{path.stem}"
    module = _find_other_use(path, module_name) or import_file(path, module_name)
    classes = {
        value.__name__: value
        for value in vars(module).values()
        if isinstance(value, type) and issubclass(value, base) and value.__module__ == module.__name__
    }
    if name and name in classes:
        return classes[name]
    available = ", ".join(classes) or "none"
    if name:
        raise DscheckError(f"{path} has no {noun} {name} (it defines: {available})")
    if not classes:
        raise DscheckError(f"{path} defines no {noun}: add a subclass of {base.__name__}")
    if len(classes) > 1:
        raise DscheckError(f"{path} defines several {noun}s ({available}): choose one with {path}:Name")
    return next(iter(classes.values()))


def _find_other_use(path: Path, name: str) -> ModuleType | None:
    """Return the module of an unchanged file from which a class of another kind was loaded.

    A system and its workload may share a file. A second import would unload the module of the first.
    """
    former = _imported.get(path.resolve())
    if not (former and former.is_loaded and path.is_file() and former.source == path.read_bytes()):
        return None
    kinds = {f"dscheck_{noun}_{path.stem}" for noun in ("system", "workload", "specification")}
    return former.module if name in kinds and former.module.__name__ in kinds - {name} else None


@contextmanager
def errors_located_in(path: Path) -> Iterator[None]:
    """Turn an exception that passed through the user's file into a DscheckError with its line."""
    try:
        yield
    except Exception as error:
        if isinstance(error, DscheckError):
            raise
        location = _locate(error, path)
        if location == str(path):  # no line of the file is in the traceback
            raise
        raise DscheckError(f"{location}: {type(error).__name__}: {error}") from error


def sibling_modules(cls: type) -> dict[ModuleType, Path]:
    """Return the module of a class and those imported from its folder or package, each with its file."""
    files = {
        name: getattr(module, "__dict__", {}).get("__file__") for name, module in list(sys.modules.items())
    }
    if not (class_file := files.get(cls.__module__)):  # defined at a prompt
        return {}
    if top := find_top_folder(sys.modules[cls.__module__]):
        paths = {sys.modules[name]: Path(file) for name, file in files.items() if file}
        return {module: path for module, path in paths.items() if top in path.parents}
    home = Path(class_file).parent
    near = {name: Path(file) for name, file in files.items() if file and file.startswith(str(home))}
    return {
        sys.modules[name]: file
        for name, file in near.items()
        if file.parent == home
        # a package in that folder, but not a virtual environment
        or home / name.partition(".")[0] in file.parents
    }


def _describe(error: BaseException) -> str:
    match error:
        case DscheckError():
            return str(error)
        case SyntaxError():
            return f"{error.msg}: {(error.text or '').strip()}"
        case SystemExit():
            return _needs_main_guard("it exits")
        case _:
            return f"cannot be imported: {''.join(traceback.format_exception_only(error)).strip()}"


def _needs_main_guard(action: str) -> str:
    return f"{action} while it is imported; put that below `if __name__ == '__main__':`"


def _locate(error: BaseException, path: Path) -> str:
    """Return the last line of the file in the traceback, as `mine.py, line 7`."""
    if isinstance(error, SyntaxError):  # also in a file that this one imports
        is_here = error.filename in (None, str(path.resolve()))
        return f"{path if is_here else error.filename}, line {error.lineno}"
    frame = last_frame_in(error, path)
    return f"{path}, line {frame.lineno}" if frame else str(path)


class _RefusingInput(io.TextIOBase):
    def read(self, size: int | None = -1, /) -> str:
        raise DscheckError(_needs_main_guard("it reads standard input"))

    def readline(self, size: int = -1, /) -> str:  # type: ignore[override]
        return self.read(size)


@contextmanager
def _without_stdin() -> Iterator[None]:
    """Keep an imported script from reading standard input, which would block or consume a piped history."""
    before, sys.stdin = sys.stdin, _RefusingInput()
    try:
        yield
    finally:
        sys.stdin = before
