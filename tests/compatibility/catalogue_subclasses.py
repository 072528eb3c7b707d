"""A subclass of each catalogue model that overrides all its helpers and actions, and a short search of it.

An override only calls `super()`. If the catalogue stops calling one, as after a rename, a user's override of
that name would silently have no effect.
"""

from __future__ import annotations

import inspect
import json
import re
import sys
from dataclasses import asdict
from pathlib import Path
from tempfile import TemporaryDirectory

from dscheck import Model, explore, models
from dscheck.checker.catalogue import model_class
from dscheck.checker.notation.marks import declared_in

FILE = "subclasses.json"
STATES = 20_000


def list_methods(model):
    """The parameters of each helper, action and handler."""
    kinds = {method.name: method.kind for method in declared_in(model)}
    members = (
        member
        for base in reversed(model.__mro__[: model.__mro__.index(Model)])
        for member in vars(base).items()
    )
    return {
        name: ", ".join(str(one).partition(":")[0] for one in inspect.signature(value).parameters.values())
        for name, value in members
        if inspect.isfunction(value) and kinds.get(name, "action") in ("action", "receive")
    }


def define(name, methods, folder):
    """Write the subclass as a user would, and import it."""
    base = model_class(name)
    lines = [f"from {base.__module__} import {base.__name__}", f"class Subclass({base.__name__}):"]
    for method, parameters in methods.items():
        call = f"super().{method}({parameters[6:]})"
        if inspect.isgeneratorfunction(getattr(base, method, None)):
            call = f"(yield from {call})"
        lines += [f"    def {method}({parameters}):", f"        return {call}"]
    file = Path(folder, f"{name}_subclass.py")
    file.write_text("\n".join(lines) + "\n", "utf-8")
    return model_class(str(file))


def search(subclass, **options):
    """Return the result of a short search, and the overrides that it called."""
    file, called = inspect.getsourcefile(subclass), set()
    overrides = set(re.findall(r"def (\w+)", Path(file).read_text("utf-8")))
    previous = sys.gettrace()

    def record(frame, _event, _argument):
        if frame.f_code.co_filename == file:
            called.add(frame.f_code.co_name)
            if called == overrides:
                sys.settrace(previous)  # tracing doubles the time of a search

    sys.settrace(record)
    try:
        return explore(subclass(), states=STATES, workers=1, **options), sorted(called)
    finally:
        sys.settrace(previous)


def write(release):
    records = {}
    with TemporaryDirectory() as folder:
        for name in models.names():
            model = model_class(name)
            methods = list_methods(model)
            result, called = search(define(name, methods, folder))
            assert result.finding is None, str(result)
            records[name] = {
                "methods": methods,
                "called": " ".join(called),
                "verdict": str(result.verdict),
                "levels": result.levels,
                "properties": " ".join(
                    checked["name"] for checked in result.to_json()["covered"]["promises"]
                ),
                "pinned": [asdict(count) for count in model.pinned],
            }
    lines = (f"{json.dumps(name)}: {json.dumps(record)}" for name, record in records.items())
    (release / FILE).write_text("{\n" + ",\n".join(lines) + "\n}\n", "utf-8")


def read(release):
    return json.loads((release / FILE).read_bytes())
