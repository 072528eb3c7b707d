"""The public Python names of a release: list them, and check each against the installed dscheck.

An entry is `module:Name.member`, followed by its signature, if any, or by `< Base` for a base class.
`a->b` is the member `b` of the record that `a` holds or returns, whatever the record's class is called.
"""

from __future__ import annotations

import ast
import inspect
import re
from collections.abc import Iterator
from contextlib import suppress
from functools import cache
from importlib import import_module
from inspect import Parameter
from pathlib import Path

PUBLIC_MODULES = (
    "dscheck",
    "dscheck.models",
    "dscheck.recording",
    "dscheck.services",
    "dscheck.specifications",
    "dscheck.testing",
)
_PROTOCOLS = {
    f"__{name}__"
    for name in ("bool", "call", "contains", "enter", "exit", "aenter", "aexit", "getitem", "iter", "len")
}
_IMPORT = re.compile(r"^\s*from (dscheck[\w.]*) import (\([^)]*\)|.*)", re.MULTILINE)
_POSITIONAL = (Parameter.POSITIONAL_ONLY, Parameter.POSITIONAL_OR_KEYWORD)
_VARIADIC = (Parameter.VAR_POSITIONAL, Parameter.VAR_KEYWORD)


def entries(checkout: Path) -> list[str]:
    """The public names of the imported dscheck, whose source and documentation are in `checkout`."""
    found: list[str] = []
    homes: dict[int, str] = {}
    roots = [(f"{module}:{name}", getattr(import_module(module), name)) for module, name in _roots(checkout)]
    for path, value in roots:
        homes.setdefault(id(value), path)
    for path, value in roots:
        is_first = homes[id(value)] == path
        found.append(path + (_signature(value) if is_first else ""))
        if is_first and isinstance(value, type) and _is_ours(value):
            bases = [base for base in value.__mro__[1:] if id(base) in homes]
            found += [f"{path} < {homes[id(base)]}" for base in bases]
            found += _member_entries(f"{path}.", value, bases)
    return found + list(_record_entries([root for root in roots if root[0].startswith("dscheck:")], homes))


def _roots(checkout: Path) -> list[tuple[str, str]]:
    """The exports of the public modules, and what the documentation and the catalogue import from models.

    The lists of the releases up to 0.3.0 have more: any `__all__`, and anything that those files imported.
    """
    found = {(module, name) for module in PUBLIC_MODULES for name in import_module(module).__all__}
    pages = [checkout / "README.md", *checkout.glob("docs/**/*.md")]
    for file in [*pages, *checkout.glob("src/dscheck/models/[!_]*/*.py")]:
        imports = list_imports(file.read_text("utf-8"))
        found |= {(module, name) for module, name in imports if module.startswith("dscheck.models.")}
    return sorted(found)


def list_imports(text: str) -> list[tuple[str, str]]:
    """Return (module, name) for each name that a page or a source file imports from dscheck."""
    return [
        (module, name)
        for module, names in _IMPORT.findall(text)
        for name in re.findall(r"(?:^|[(,])\s*(\w+)", names.partition("#")[0])
    ]


def _is_ours(kind: type) -> bool:
    return kind.__module__.startswith("dscheck")


def _own_members(kind: type) -> set[str]:
    """Attributes of the class itself, annotated fields, and what its constructor assigns."""
    names = {*vars(kind), *inspect.get_annotations(kind), *_assigned_by(vars(kind).get("__init__"))}
    return {name for name in names if not name.startswith("_") or name in _PROTOCOLS}


@cache
def _assigned_by(constructor: object) -> list[str]:
    with suppress(OSError, TypeError):
        return re.findall(r"\bself\.(\w+)(?=[\w., ]*(?::.*)? = )", inspect.getsource(constructor))
    return []


def _member_entries(prefix: str, kind: type, listed_bases: list[type]) -> list[str]:
    inherited = {ancestor for base in listed_bases for ancestor in base.__mro__}
    owners = [owner for owner in kind.__mro__ if _is_ours(owner) and owner not in inherited]
    names = sorted(set().union(*map(_own_members, owners)))
    return [f"{prefix}{name}{_signature(_method(kind, name))}" for name in names]


def _method(kind: type, name: str) -> object:
    member = getattr(kind, name, None)
    return member if inspect.isfunction(member) or inspect.ismethod(member) else None


def _record_entries(todo: list[tuple[str, object]], seen: dict[int, str]) -> Iterator[str]:
    """The members of the records that can be reached from these names, each by its shortest path."""
    for path, value in todo:
        dot = "->" if path.endswith("->") else "."
        path = path.removesuffix("->")
        members = (
            [entry.partition("(")[0] for entry in _member_entries("", value, [])] if _is_record(value) else []
        )
        reached = [(f"{path}{dot}{name}", _record_of(value, name)) for name in members]
        for inner, record in reached if isinstance(value, type) else [(path, _record_of(value, ""))]:
            if record is not None and id(record) not in seen:
                seen[id(record)] = inner
                yield from _member_entries(f"{inner}->", record, [])
                todo.append((f"{inner}->", record))


def _is_record(kind: object) -> bool:
    """Whether it is a frozen dataclass or a named tuple of dscheck."""
    is_frozen = getattr(getattr(kind, "__dataclass_params__", None), "frozen", False)
    return isinstance(kind, type) and _is_ours(kind) and (is_frozen or hasattr(kind, "_fields"))


def _record_of(holder: object, name: str) -> type | None:
    """The record in the annotation of a class's member, or in the return annotation of a function."""
    if isinstance(holder, type):
        name = getattr(inspect.getattr_static(holder, name, None), "current_name", name)
        owner = next((one for one in holder.__mro__ if name in _own_members(one)), holder)
        member = getattr(owner, name, None)
        annotation = inspect.get_annotations(owner).get(name)
        if not annotation and inspect.isfunction(function := getattr(member, "fget", member)):
            annotation = _returned(function)
            owner = function if isinstance(member, property) else owner  # another module may add a property
    else:
        owner, annotation = holder, _returned(holder)
    found = (_lookup(owner.__module__, word) for word in re.findall(r"\w+", str(annotation)))
    return next(filter(_is_record, found), None)


@cache
def _lookup(module: str, name: str) -> object:
    """What a name in an annotation stands for, also if only type checkers import it."""
    home = import_module(module)
    if not hasattr(home, name) and name[0].isupper() and module.startswith("dscheck"):
        imports = _IMPORT.findall(inspect.getsource(home))
        home = next(
            (import_module(other) for other, names in imports if name in re.findall(r"\w+", names)), home
        )
    return getattr(home, name, None)


def _returned(function: object) -> str:
    return getattr(function, "__annotations__", {}).get("return", "") if inspect.isfunction(function) else ""


def _signature(value: object) -> str:
    """`(a, b=..., *, c)` for a function or class of dscheck; otherwise empty."""
    if not (inspect.isroutine(value) or isinstance(value, type)) or not _is_ours(value):
        return ""
    if (
        isinstance(value, type) and type(value).__module__ == "enum"
    ):  # its signature depends on Python's version
        return ""
    try:
        parameters = inspect.signature(value).parameters.values()
    except ValueError:
        return ""
    plain = [
        Parameter(one.name, one.kind, default=one.empty if one.default is one.empty else ...)
        for one in parameters
    ]
    return str(inspect.Signature(plain)).replace("=Ellipsis", "=...")


def problem(entry: str) -> str | None:
    """Why an entry no longer works; None if it does."""
    path, is_subclass, base = entry.partition(" < ")
    path, has_signature, parameters = path.partition("(")
    try:
        value = _resolve(path)
        if is_subclass and not issubclass(value, _resolve(base)):
            return "it is no longer a subclass"
    except (ImportError, AttributeError) as error:
        return str(error)
    return incompatibility(f"({parameters}", value) if has_signature else None


def _resolve(path: str) -> object:
    module, _, rest = path.partition(":")
    first, *steps = re.split(r"(\.|->)", rest)
    value = getattr(import_module(module), first)
    holder, name = value, ""
    for separator, member in zip(steps[::2], steps[1::2], strict=True):
        holder = value if separator == "." else _record_of(holder, name)
        if not hasattr(holder, member) and not any(
            member in _own_members(one) for one in getattr(holder, "__mro__", ())
        ):
            raise AttributeError(f"there is no member {member}")
        value, name = getattr(holder, member, None), member
    return value


def incompatibility(signature: str, function: object) -> str | None:
    """Why a call that fitted the signature may not fit the function; None if every call does."""
    if not callable(function):
        return "it is no longer callable"
    old = ast.parse(f"def _{signature}: ...").body[0].args
    new = inspect.signature(function).parameters
    aliases = getattr(function.__init__ if isinstance(function, type) else function, "keyword_aliases", {})
    positional = [*old.posonlyargs, *old.args]
    defaults = [*[None] * (len(positional) - len(old.defaults)), *old.defaults, *old.kw_defaults]
    now_positional = [one for one in new.values() if one.kind in _POSITIONAL]
    required = set()
    for index, (was, default) in enumerate(zip([*positional, *old.kwonlyargs], defaults, strict=True)):
        now = now_positional[index] if index < min(len(positional), len(now_positional)) else None
        if was not in old.posonlyargs and was.arg != "self":
            named = new.get(aliases.get(was.arg, was.arg))
            if named is None or named.kind in (Parameter.POSITIONAL_ONLY, *_VARIADIC):
                return f"there is no keyword {was.arg}"
            now = named if index >= len(positional) or named is now else None
        if now is None:
            return f"{was.arg} is no longer argument {index + 1}"
        if default is None:
            required.add(now.name)
        elif now.default is now.empty:
            return f"{was.arg} has lost its default"
    for was, kind in zip((old.vararg, old.kwarg), _VARIADIC, strict=True):
        if was and not any(one.kind is kind for one in new.values()):
            return f"{was.arg} is no longer accepted"
    added = [one for one in new.values() if one.default is one.empty and one.kind not in _VARIADIC]
    return next((f"{one.name} is a new required argument" for one in added if one.name not in required), None)
