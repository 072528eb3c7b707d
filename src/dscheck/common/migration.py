"""Brings the files of earlier releases into today's form, as they are read.

Release 0.3.0 renamed many mutants, methods and messages of the catalogue, and up to 0.9.0 the former names
could still be typed and saved. `former_names.json` has the current name for each, by model. With it, the
step `on_ask(s1)` of a saved trace of `abd_register` becomes `on_query(s1)`. Four flags were renamed too.

Programs are not migrated. `describe_rename` words the message for one that still uses a former name.
"""

import json
import os
import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import cache
from itertools import pairwise
from pathlib import Path
from typing import Any, Final

from dscheck.common.option_names import qualify_flag
from dscheck.common.spelling import resolve_name

Renames = Mapping[str, str]
"""The current names, by former name."""

_CATALOGUE: Final = "dscheck.models."
_IMPORTED: Final = {"paxos": "voting", "paxos_commit": "two_phase_commit", "quorum_register": "abd_register"}
"""The model whose classes and methods another one uses."""
_FLAGS: Final = {
    "--every": "--checkpoint-interval",
    "--jobs": "--workers",
    "--limit": "--states",
    "--longest": "--max-txn-length",
}
_FLAGS_WITH_NAMES: Final = ("--mutant", "--property", "--accept", qualify_flag("--accept"))
_FIELDS_WITH_NAMES: Final = ("label", "name", "properties", "changes", "beside")
"""The fields of a saved result whose texts may begin with the name of a method."""


def _is_old(release: object) -> bool:
    """Return whether a file that states this release, or None for none, is of 0.9.0 or earlier."""
    return release is None or re.match(r"0\.[0-9]\.", str(release)) is not None


@cache
def _read_table() -> dict[str, dict[str, str]]:
    return dict(json.loads(Path(__file__).with_name("former_names.json").read_bytes()))


def _collect_renames(modules: Iterable[str]) -> Renames:
    renames: dict[str, str] = {}
    for module in modules:
        if module.startswith(_CATALOGUE):
            model = module.rpartition(".")[2]
            renames |= _read_table().get(_IMPORTED.get(model, ""), {}) | _read_table().get(model, {})
    return renames


def find_renames(cls: type, release: object = None) -> Renames:
    """Return what has been renamed since a release in the catalogue models that a class inherits from.

    A former name that the class uses for a member of its own is left out.
    """
    renames = _collect_renames(base.__module__ for base in reversed(cls.__mro__)) if _is_old(release) else {}
    own = {cls.__name__, *dir(cls)}
    return {former: current for former, current in renames.items() if former not in own}


def describe_rename(cls: type, name: str) -> str:
    """Return a text such as "`fits` is now `log_matches`" for a method of a class; empty if not renamed."""
    current = _collect_renames(base.__module__ for base in reversed(cls.__mro__)).get(name)
    return f"`{name}` is now `{current}`" if current is not None and hasattr(cls, current) else ""


def rename_classes(text: str, renames: Renames) -> str:
    """Rename the classes in a printed value, such as `Append(term=1)`."""
    return re.sub(r"\b[A-Z]\w*+(?=\()", lambda word: renames.get(word[0], word[0]), text)


def rename_label(label: str, renames: Renames) -> str:
    """Rename the method and the classes in the label of a step, such as `on_ask(s1) Ask(turn=1)`."""
    return rename_classes(re.sub(r"\A\w+", lambda word: renames.get(word[0], word[0]), label), renames)


def migrate_account(data: Any) -> Any:
    """Up to 0.9.0, a stored account has no names, and may have warnings. Any of those may hide a fault."""
    warnings = [{"reason": text, "name": "stored-warning"} for text in data.get("warnings", ())]
    return data | {
        "left_out": [{"name": "stored-omission"} | one for one in data.get("left_out", ())],
        "untested": [{"name": "stored-doubt"} | one for one in data.get("untested", ())] + warnings,
    }


def migrate_result(saved: Mapping[str, Any], model: type | None = None) -> Mapping[str, Any]:
    """Return a saved result in today's form. Without `model`, that is the model which the result names."""
    if not _is_old(saved.get("dscheck")):
        return saved
    if model is None:
        renames = _collect_renames([str(saved.get("model", {}).get("module"))])
    else:
        renames = find_renames(model)
    migrated: Mapping[str, Any] = _rename_json(saved, "", renames) if renames else saved
    return _lift_deeper_violation(migrated)


def _rename_json(data: Any, field: str, renames: Renames) -> Any:
    if isinstance(data, Mapping) and field != "params":
        if field == "start":  # a property such as linearizability has a variable of its own name there
            data = {rename_label(name, renames): value for name, value in data.items()}
        return {key: _rename_json(value, key, renames) for key, value in data.items()}
    if isinstance(data, list | tuple):
        return [_rename_json(item, field, renames) for item in data]
    if isinstance(data, str):
        return rename_label(data, renames) if field in _FIELDS_WITH_NAMES else rename_classes(data, renames)
    return data


def _lift_deeper_violation(saved: Mapping[str, Any]) -> Mapping[str, Any]:
    """A violation beyond the depth of the search was saved as a result of its own, in `beyond_depth`."""
    match saved.get("remainder") or saved:
        case {"beyond_depth": {"finding": {"name": name} as finding, "trace": trace} as deeper}:
            lifted = {**saved, "remainder": None, "beyond_depth": None}
            if saved.get("trace") is None:
                lifted |= {"finding": finding, "trace": trace}
            if "verdicts" in saved:
                violations = saved.get("violations", ())
                lifted["verdicts"] = [*saved["verdicts"], {"name": name, "violation": len(violations)}]
                lifted["violations"] = [*violations, deeper]
            return lifted
    return saved


def migrate_manifest(manifest: dict[str, Any], model: type, params: Mapping[str, str]) -> bool:
    """Update the manifest of a checkpoint in place, and return whether its journal is worth trying.

    `params` are the parameters of the search, of which a corrected model may have gained some.
    """
    search = manifest["search"]
    if not _is_old(search.get("dscheck")):
        return True
    renames = find_renames(model)
    search["model"] = rename_label(str(search.get("model")), renames)
    search["properties"] = _rename_json(search.get("properties"), "properties", renames)
    if isinstance(search.get("params"), dict):
        search["params"] = {**params, **search["params"]}
    return not manifest.get("failed_properties")  # such a search went on without its violated properties


def migrate_arguments(
    arguments: Sequence[str], release: object, load_model: Callable[[list[str]], Any]
) -> list[str]:
    """Return the arguments of a stored command as they are spelt today.

    `load_model` returns the class of the model that arguments name; None for a command without a model.
    """
    if not _is_old(release):
        return list(arguments)
    words = [
        word if previous.startswith("--") else _migrate_reference(word)
        for previous, word in pairwise(["", *arguments])
    ]
    model = load_model(words)
    renames = find_renames(model) if model else {}
    model_flags = {f"--{name}" for name in model.parameters()} if model else set()
    migrated = []
    for previous, (word, following) in zip(["", *words], pairwise([*words, ""]), strict=False):
        flag, equals, value = word.partition("=")
        if previous in _FLAGS_WITH_NAMES:
            migrated.append(_rename_typed(word, renames))
        elif flag in _FLAGS_WITH_NAMES and equals:
            migrated.append(f"{flag}={_rename_typed(value, renames)}")
        elif flag in model_flags:
            migrated.append(word)
        else:
            migrated.append(_migrate_flag(flag, value or following, model_flags) + equals + value)
    return migrated


def _migrate_flag(flag: str, value: str, model_flags: set[str]) -> str:
    if flag == "--jobs" and not value.isdigit():  # `record` also took an isolation level there
        return "--isolation"
    for former, current in _FLAGS.items():
        if flag in (former, qualify_flag(former)):
            return qualify_flag(current) if current in model_flags else current
    return flag


def _migrate_reference(word: str) -> str:
    """Rename the class in a reference to a catalogue model, such as `raft:CommitsAlone` or `CommitsAlone`."""
    prefix, colon, name = word.rpartition(":")
    if colon:
        model = resolve_name(prefix, _read_table())
        return f"{model}:{_rename_typed(name, _read_table()[model])}" if model else word
    models = [model for model, renames in _read_table().items() if name[:1].isupper() and name in renames]
    return f"{models[-1]}:{_read_table()[models[-1]][name]}" if models else word


def _rename_typed(text: str, renames: Renames) -> str:
    """Rename a name in any spelling that the command line accepts, also in a doubt such as `vacuous:NAME`."""
    return re.sub(r"[^:,]+", lambda name: renames.get(resolve_name(name[0], renames) or "", name[0]), text)


def infer_moves(folder: Path, files: Iterable[Path]) -> tuple[dict[Path, Path], Path | None]:
    """Return where the files of the plan in `folder` have moved, and the new working folder if any has.

    Up to 0.4.0, a plan has no `place`. So a missing file is looked for by the longest end of its path.
    """
    for file in files:
        if os.path.exists(file):
            continue
        for working in (Path.cwd(), folder.resolve().parent):
            for old in reversed(file.parents):
                if old.name and os.path.isfile(working / file.relative_to(old)):
                    return {old: working}, working
    return {}, None
