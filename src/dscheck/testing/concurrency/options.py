"""The options of a concurrency test, as in `@linearizable(methods=["put", "get"], clients=2)`."""

from collections.abc import Mapping, Sequence
from types import ModuleType
from typing import Any, Final, TypedDict

from hypothesis import settings
from hypothesis.strategies import SearchStrategy

from dscheck.specifications.specification import Specification


class Options(TypedDict, total=False):
    """The options of `linearizable`, `sequentially_consistent` and `serializable`."""

    spec: Specification | str
    """The specification, or the name of a data type. The default is the object's sequential behaviour."""
    methods: Sequence[str]
    """The methods to call and attributes to read. The default is all public methods and properties."""
    exclude: Sequence[str]
    """The methods and properties not to use."""
    trace: Sequence[str | ModuleType]
    """More modules of the standard library in which threads may switch. All other Python code is traced."""
    arguments: Mapping[str, SearchStrategy[Any]]
    """Strategies for parameters, by name. The default is a few values of the annotated type."""
    clients: int
    """The maximum number of clients. The default is 3."""
    calls: int
    """The maximum number of calls per client. The default is 3."""
    schedules: int
    """The maximum number of schedules per program. The default is 100."""
    seconds: float
    """The budget of work, in nominal CPU seconds.

    The default is 7, or 300 with `settings` or `schedules`. The 7 become up to 17.5 with more than 12
    methods, or if they cover less than half of the pairs of methods. If pairs then remain, a default budget
    gets up to 120 more to cover them, and any other gets half of itself, but at least 3.
    """
    cancel: bool
    """Whether a waiting asyncio client may be cancelled. The default is False."""
    settings: settings
    """Hypothesis settings. `max_examples` is the number of programs.

    With `report_multiple_bugs=False`, here or in the profile, the search ends at its first failure.
    """
    accept: str | Sequence[str]
    """The outcomes and the names of the doubts that do not fail the test, as its report prints them."""
    allow_vacuous: bool
    """Accept all doubts, such as that no calls overlapped. The default is False."""
    strict: bool
    """Also fail if anything is left out that `exclude` does not name. The default is False."""


DEFAULT_OPTIONS: Final[Options] = {
    "methods": (),
    "exclude": (),
    "trace": (),
    "arguments": {},
    "clients": 3,
    "calls": 3,
    "schedules": 100,
    "cancel": False,
    "accept": (),
    "allow_vacuous": False,
    "strict": False,
}


def validate_options(options: Mapping[str, Any]) -> None:
    if unknown := options.keys() - Options.__annotations__.keys():
        raise TypeError(f"there is no option {min(unknown)}; there are {', '.join(Options.__annotations__)}")
    for name in ("methods", "exclude", "trace"):
        if isinstance(options.get(name), str | ModuleType):
            raise TypeError(f"{name} must be a list: write {name}=[{options[name]!r}]")
    if not isinstance(seconds := options.get("seconds", 1), int | float) or not seconds > 0:
        raise TypeError(f"seconds must be a positive number, not {seconds!r}")
