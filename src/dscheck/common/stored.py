"""Versions of the file formats that dscheck stores, and a checked reader for its JSON files.

Each format has a constant below, and each of its files has a field such as `"schema": "dscheck.result/2"`.
`Format.read` refuses a file of another format or a later version. It then compares the data with a `Shape`,
so that a damaged file gives a message instead of a KeyError:

>>> find_mismatch({"steps": [1, "two"]}, {"steps": [int], "seed?": int})
'steps[1] is not an integer'
"""

import json
import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from dscheck.common.errors import DscheckError
from dscheck.common.verdict import Verdict
from dscheck.common.version import version

if TYPE_CHECKING:
    from dscheck.common.notices import Notice

Shape = Any
"""The expected structure of JSON data.

    int                  a value of this type
    [shape]              a list whose items have the shape
    {"ok", "fail"}       one of these strings
    (shape, None)        the shape, or null
    {"name": shape}      an object with this field; fields that are not listed are ignored
    {"name?": shape}     an object in which the field may be missing
    {"*": shape}         an object in which every field has the shape
"""

_MAX_DEPTH: Final = 64
"""Far more nesting than dscheck writes, and far less than Python's recursion limit."""
_TYPE_NAMES: Final = {
    dict: "an object",
    list: "a list",
    str: "a string",
    int: "an integer",
    float: "a number",
    bool: "true or false",
}


class StoredFileError(DscheckError):
    """A file that dscheck stored is unreadable, damaged, of another kind, or from a newer release."""


@dataclass(frozen=True)
class Format:
    """A stored format.  Its files carry `"schema": "dscheck.NAME/VERSION"`."""

    name: str
    description: str
    """For messages: "a saved result"."""
    version: int = 1
    """The version that is written.  Raise it for a change that would mislead an older reader."""
    oldest: int = 1
    """The oldest version that is read, and the version of a file that states none."""

    @property
    def schema(self) -> str:
        return f"dscheck.{self.name}/{self.version}"

    def header(
        self,
        verdict: Verdict | None = None,
        notices: Iterable[Notice] | None = None,
    ) -> dict[str, Any]:
        """Return the fields with which the JSON output of every command starts."""
        header: dict[str, Any] = {"schema": self.schema, "dscheck": version()}
        if verdict is not None:
            header.update(verdict=verdict.value, exit_code=verdict.exit_code)
        if notices is not None:
            header["notices"] = [notice.to_json() for notice in notices]
        return header

    def check(self, schema: object, source: object) -> None:
        """Raise StoredFileError unless a file's field `schema` names a readable version of this format.

        None stands for a file without that field, which is of the oldest version. `source` is the file, or
        another name for the data in the message.
        """
        if schema is None:
            return
        match = re.fullmatch(rf"dscheck\.{self.name}/([0-9]{{1,9}})", str(schema))
        if match is None or int(match[1]) < self.oldest:
            raise StoredFileError(
                f"{source} is not {self.description}: its schema is {schema!r:.80}, not {self.schema!r}"
            )
        if int(match[1]) > self.version:
            raise StoredFileError(f"{source} has {self.too_new(int(match[1]))}")

    def too_new(self, version: int) -> str:
        """Return the end of the message about a file of a later version."""
        return (
            f"version {version} of the {self.name} format, but this dscheck reads only up to version "
            f"{self.version}: upgrade dscheck"
        )

    def validate(self, data: object, source: object, shape: Shape, fix: str) -> None:
        if isinstance(data, Mapping):  # the version comes first: a later one may have another shape
            self.check(data.get("schema"), source)
        if problem := find_mismatch(data, shape):
            raise StoredFileError(f"{source} is damaged: {fix} ({problem})")

    def read(self, file: Path, shape: Shape, fix: str) -> dict[str, Any]:
        """Read a JSON file of this format, which must have the shape.

        Raises StoredFileError otherwise. `fix` is the advice for a damaged file, such as "record again".
        """
        try:
            content = file.read_bytes()
        except OSError as error:
            raise StoredFileError(f"cannot read {file}: {error.strerror}") from error
        return self.parse(content, file, shape, fix)

    def parse(self, content: bytes | str, file: object, shape: Shape, fix: str) -> dict[str, Any]:
        """As `read`, for the content of a file."""
        try:
            data: dict[str, Any] = json.loads(content)
            _check_depth(data)
        except (ValueError, RecursionError) as error:
            problem = "nested too deeply" if isinstance(error, RecursionError) else error
            raise StoredFileError(
                f"{file} is damaged: {fix} (it is not {self.description}: {problem})"
            ) from None
        self.validate(data, file, shape, fix)
        return data


CHECKPOINT: Final = Format("checkpoint", "a checkpoint", version=2)
CRASH_CHECKPOINT: Final = Format("crash-checkpoint", "a checkpoint of a crash test")
JOURNAL: Final = Format("journal", "a checkpoint's journal")
COMMAND: Final = Format("command", "a checkpoint's command")
HISTORY: Final = Format("history", "a history")
RESULT: Final = Format("result", "a saved result", version=2, oldest=2)
PROOF: Final = Format("proof", "a saved proof")
VERIFICATION: Final = Format("verification", "a saved verification")
RUN: Final = Format("run", "the description of a run")
MUTATION: Final = Format("mutation", "a mutation report")
VALIDATION: Final = Format("validation", "a saved trace validation")
CONFORMANCE: Final = Format("conformance", "a saved conformance test")
SWEEP: Final = Format("sweep", "a sweep table")
STATISTICS: Final = Format("statistics", "the statistics of a history")
SIMULATION: Final = Format("simulation", "the result of a simulation")
PLAN: Final = Format("plan", "the plan of a simulated run", version=2)
RECORDING_PLAN: Final = Format("recording-plan", "the plan of a recorded run")
CRASH: Final = Format("crash", "the result of a crash test")
MATRIX: Final = Format("matrix", "a row of an anomaly matrix")


def _check_depth(data: object, allowed: int = _MAX_DEPTH) -> None:
    """Raise RecursionError if the data is nested too deeply, as `json.loads` does at a greater depth."""
    if allowed < 0:
        raise RecursionError
    if isinstance(data, dict | list):
        for inner in data.values() if isinstance(data, dict) else data:
            _check_depth(inner, allowed - 1)


def find_mismatch(value: object, shape: Shape, name: str = "") -> str | None:
    """Describe the first difference between the shape and the value, which is called `name`; or None."""
    return next(_mismatches(value, shape, name), None)


def _mismatches(value: Any, shape: Shape, path: str) -> Iterator[str]:
    """Describe each difference between the value and the shape. `path` leads to the value: `.steps[1]`."""
    subject = path.lstrip(".") or "its content"
    expected_type = shape if isinstance(shape, type) else type(shape)
    if isinstance(shape, tuple):
        if value is not None:
            yield from _mismatches(value, shape[0], path)
    elif isinstance(shape, set):
        if not (isinstance(value, str) and value in shape):
            yield f"{subject} is not one of {', '.join(sorted(shape))}"
    elif not _is_a(value, expected_type):
        yield f"{subject} is not {_TYPE_NAMES[expected_type]}"
    elif isinstance(shape, list):
        for index, item in enumerate(value):
            yield from _mismatches(item, shape[0], f"{path}[{index}]")
    elif isinstance(shape, dict):
        for field, inner in shape.items():
            names = value if field == "*" else [field.removesuffix("?")]
            for name in names:
                if name in value:
                    yield from _mismatches(value[name], inner, f"{path}.{name}")
                elif not field.endswith("?"):
                    yield f"{subject} has no field {name!r}"


def _is_a(value: object, kind: type) -> bool:
    """As `isinstance`, but any mapping counts as a dict, a tuple as a list, and an int as a float."""
    accepted: dict[type, Any] = {dict: Mapping, list: list | tuple, float: int | float}
    return isinstance(value, accepted.get(kind, kind))
