"""Search options and their validation, and the separation of options from model parameters.

In `explore("raft", nodes=3, depth=12)`, `nodes` is a parameter of the model and `depth` an option of the
search. `model_parameters_first` separates the two.
"""

from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import dataclass, replace
from functools import wraps
from inspect import signature
from os import PathLike
from typing import Annotated, Any, Final, Literal, NamedTuple, cast

from dscheck.checker.catalogue import model_class
from dscheck.checker.notation.marks import Declared, declared_in
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.parameters import parameters_of, reject_misspelt
from dscheck.checker.rules.compiler import Compile
from dscheck.checker.rules.direct.policy import Direct
from dscheck.common.account import check_strictness, parse_accepted
from dscheck.common.cluster import Cluster
from dscheck.common.option_names import format_option
from dscheck.common.options import (
    Option,
    OptionError,
    from_arguments,
    require_choice,
    require_numbers,
    require_positive,
)
from dscheck.common.resources import default_memory
from dscheck.common.shared_options import (
    ACCEPT,
    ALL_STEPS,
    ALLOW_VACUOUS,
    AUDIT,
    CHECKPOINT,
    CLUSTER,
    DEADLOCK,
    DEPTH,
    DISK,
    ENGINE,
    HIDE,
    LAYERS,
    MEMORY,
    PROPERTIES,
    SEED,
    STATES,
    STRICT,
    SYMMETRY,
    TIME,
    VERBOSE,
    WALKS,
    WORKERS,
)

Audit = Literal["sample", "all", "none"]
Engine = Literal["explicit", "symbolic", "auto"]
Symmetry = Literal["on", "off", "auto"]
MergeSteps = Literal["on", "off", "auto"]


DEFAULT_INTERVAL_SECONDS: Final = 600.0
UNLIMITED_WALKS: Final = 10**15
"""The value of `--walks` without a number: so many that only a limit or Ctrl-C ends them."""

_NO_WALKS: Final = {"walks": False}
_SYMBOLIC: Final = {"engine": ("symbolic",)}
_NEVER_WALKS: Final[tuple[Mapping[str, Any], ...]] = ({"auto_walks": False, **_NO_WALKS}, _SYMBOLIC)


@dataclass(frozen=True, slots=True, kw_only=True)
class Request:
    """The options of `explore` that can change its result. The result keeps a copy of them.

    For a limit, None means that there is none.
    """

    depth: Annotated[int | None, DEPTH] = None
    states: Annotated[int | None, STATES.adapt("The verdict is then undecided.")] = None
    time: Annotated[float | None, TIME] = None
    memory: Annotated[int | None, MEMORY] = None
    walks: Annotated[
        int | None,
        WALKS.adapt(
            "They replace the exhaustive search. Without N, walk until --time is up or Ctrl-C is pressed.",
            metavar="[N]",
        ),
    ] = None
    auto_walks: Annotated[
        bool,
        Option(
            "Random walks",
            "switch",
            "Also take random walks while the levels of an exhaustive search grow, and beyond its --depth.",
            default_text="on",
        ),
    ] = True
    length: Annotated[
        int, Option("Random walks", "integer", "Maximum steps per walk.", no_effect=_NEVER_WALKS)
    ] = 100
    seed: Annotated[
        int,
        SEED.adapt(
            "They are those of the walks, and of the audit's sample.",
            section="Random walks",
            no_effect=tuple({"audit": ("none",), **case} for case in _NEVER_WALKS),
        ),
    ] = 0
    accept_walks: Annotated[
        bool,
        Option(
            "Random walks",
            "flag",
            "Exit with 0 if the walks end without a violation. The verdict stays undecided.",
            no_effect=(_NO_WALKS,),
        ),
    ] = False
    audit: Annotated[Audit, AUDIT] = "sample"
    deadlock: Annotated[bool, DEADLOCK] = False
    stuck: bool = True
    """Whether a process that can never go on is a violation. An explicit `deadlock=False` turns that off."""
    properties: Annotated[tuple[str, ...] | None, PROPERTIES] = None
    keep_going: Annotated[
        bool,
        Option(
            "Checks",
            "flag",
            "Go on after a violation: report each violated property with its own counterexample, and those "
            "that hold.",
        ),
    ] = False
    coverage: Annotated[
        bool,
        Option(
            "Checks", "flag", "Report how often each action was taken, and which values each variable had."
        ),
    ] = False
    engine: Annotated[Engine, ENGINE] = "explicit"
    layers: Annotated[bool | None, LAYERS] = None
    symmetry: Annotated[Symmetry, SYMMETRY] = "auto"
    merge_steps: Annotated[
        MergeSteps,
        Option(
            "Engines",
            "choice",
            "Merge a step that touches only its own process with the step before it; auto does so in a large "
            "search of a model with remote calls.",
        ),
    ] = "auto"
    direct: Annotated[
        Direct,
        Option(
            "Engines",
            "choice",
            "Run the model's methods in every state instead of caching their results by the values that they "
            "read (footprints); auto does so where the cache rarely hits.",
            no_effect=(_SYMBOLIC,),
        ),
    ] = "auto"
    compile: Annotated[
        Compile,
        Option(
            "Engines",
            "choice",
            "Run those methods in the engine instead of in Python; check also repeats every such run in "
            "Python, and compares the results.",
            no_effect=(_SYMBOLIC,),
        ),
    ] = "on"
    disk: Annotated[str | None, DISK] = None
    cluster: bool = False
    """Whether the search is distributed. The address is in `RunOptions`."""
    accept: Annotated[tuple[str, ...], ACCEPT] = ()
    allow_vacuous: Annotated[bool, ALLOW_VACUOUS] = False
    strict: Annotated[bool, STRICT] = False

    def __post_init__(self) -> None:
        require_numbers(self, "depth")
        if self.depth is not None and self.depth < 0:
            raise OptionError(f"depth={self.depth!r}: write a number of steps, or None for no limit")
        require_positive(self, "states", "time", "memory", "walks", "length")
        require_choice("audit", self.audit, Audit)
        require_choice("engine", self.engine, Engine)
        require_choice("symmetry", self.symmetry, Symmetry)
        require_choice("merge_steps", self.merge_steps, MergeSteps)
        require_choice("direct", self.direct, Direct)
        require_choice("compile", self.compile, Compile)
        check_strictness(strict=self.strict, allow_vacuous=self.allow_vacuous)
        self._check_combinations()

    def _check_combinations(self) -> None:
        if self.engine == "explicit" and self.layers is not None:
            raise OptionError(
                f"{format_option('layers', str(self.layers))} needs {format_option('engine', 'symbolic')}; "
                "an explicit search is always breadth-first"
            )
        # `layers=False` selects saturation, which does not find the states in order of depth.
        if self.layers is False:
            self._refuse(["depth", "states"], "needs a breadth-first search", "layers", "False")
        if self.engine != "explicit":
            self._refuse(["walks", "disk", "cluster"], "needs the explicit engine", "engine", self.engine)
        if self.walks is not None:
            self._refuse(["depth", "states", "disk"], "does not apply to random walks", "walks")
        if self.cluster:
            self._refuse(["states"], "does not work on a cluster", "cluster")

    def _refuse(self, names: list[str], reason: str, conflicting: str, conflicting_value: str = "") -> None:
        """Raise OptionError if one of the options in `names` is set, although `conflicting` rules it out."""
        for name in names:
            value = getattr(self, name)
            if value is not None and value is not False:
                option, other = format_option(name), format_option(conflicting, conflicting_value)
                raise OptionError(f"{option} {reason}; leave out {other} or {option}")


@dataclass(frozen=True, slots=True, kw_only=True)
class RunOptions:
    """The options of `explore` that do not change the result: where the search runs, and what it saves."""

    workers: Annotated[
        int | None, WORKERS.adapt("The result does not depend on it.", no_effect=(_SYMBOLIC,))
    ] = None
    checkpoint: Annotated[str | PathLike[str] | None, CHECKPOINT.adapt(section="Long searches")] = None
    checkpoint_interval: Annotated[
        float,
        Option(
            "Long searches",
            "duration",
            "Time between checkpoints.",
            no_effect=({"checkpoint": False},),
        ),
    ] = DEFAULT_INTERVAL_SECONDS
    cluster: Annotated[str | Cluster | None, CLUSTER.adapt(section="Long searches")] = None
    profile: Annotated[
        bool, Option("Output", "flag", "Print the time that each method of the model took.")
    ] = False
    verbose: Annotated[bool, VERBOSE.adapt("They include whole states and every failing guard.")] = False
    all_steps: Annotated[bool, ALL_STEPS] = False
    hide: Annotated[Collection[str], HIDE] = ()
    worker_memory: int | None = None
    """The user's limit for each process of a cluster. By default, that depends on the worker's machine."""


def checks_deadlock(model: type[Model]) -> bool:
    """Return whether a search reports deadlocks by default. With @ends, all other dead ends are errors."""
    return model.breaks == "deadlock" or any(method.kind == "ends" for method in declared_in(model))


def build_request(model: type[Model], arguments: Mapping[str, Any]) -> Request:
    """Return the request for options that come by name, as those of a command line do."""
    request = from_arguments(
        Request,
        arguments,
        properties=collect_names(arguments["properties"]),
        accept=parse_accepted(arguments.get("accept", ())),
        disk=None if arguments["disk"] is None else str(arguments["disk"]),
        cluster=arguments.get("cluster") is not None,
    )
    return fill_in_defaults(request, model, arguments["deadlock"])


def fill_in_defaults(request: Request, model: type[Model], deadlock: bool | None) -> Request:
    """Add the defaults that depend on the model or the machine. `deadlock` is the user's choice, if any."""
    check_layers(model, declared_in(model), request)
    return replace(
        request,
        deadlock=checks_deadlock(model) if deadlock is None else deadlock,
        stuck=deadlock is not False,
        memory=default_memory() if request.memory is None else request.memory,
    )


def check_layers(model: type[Model], methods: Iterable[Declared], request: Request) -> None:
    if request.layers is False and any(method.kind == "bound" for method in methods):
        raise OptionError(
            f"{model.__name__} has a @bound, which needs a breadth-first search; "
            f"leave out {format_option('layers', 'False')}"
        )


class DeferredModel(NamedTuple):
    """A model whose `setup` has not run yet, so that a check can run it within its own limits."""

    cls: type[Model]
    params: Mapping[str, Any]

    def set_up(self) -> Model:
        return self.cls(**self.params)


def collect_names(properties: Iterable[str] | None) -> tuple[str, ...] | None:
    """Return the selected properties without repetitions. None, which selects all, stays None."""
    return None if properties is None else tuple(dict.fromkeys(map(str, properties)))


def resolve_model(
    model: Model | type[Model] | str | DeferredModel, params: Mapping[str, Any], caller: Callable[..., Any]
) -> Model:
    """Return the model instance that was passed to `caller`, or create one from a class or name."""
    name = caller.__name__
    if isinstance(model, DeferredModel):
        return model.set_up()
    if isinstance(model, Model):
        if params:
            raise TypeError(
                f"{name}() has no argument {', '.join(params)}; pass parameters to the model itself: "
                f"{name}({type(model).__name__}({next(iter(params))}=...))"
            )
        return model
    cls = model_class(model) if isinstance(model, str) else model
    if not (isinstance(cls, type) and issubclass(cls, Model)):
        raise TypeError(
            f"{name}({model!r}): a model is an object of a subclass of Model, or a name, as in "
            f'{name}("raft", nodes=3)'
        )
    return cls(**params)


def model_parameters_first[Function: Callable[..., Any]](
    reserved: Collection[str],
) -> Callable[[Function], Function]:
    """Decorate a function that takes a model's name or class, options, and the model's parameters.

    A keyword that is both an option and a parameter goes to the model, so that a new option never breaks an
    existing call. The `reserved` options are those that the function has always had. If one of them is also a
    parameter of the model, passing it is a TypeError, since the caller may mean either.

    The function receives the class and its parameters as a `DeferredModel`.
    """

    def decorate(function: Function) -> Function:
        @wraps(function)
        def call(*args: Any, **named: Any) -> Any:
            if not args and "model" in named:
                args = (named.pop("model"),)
            model = args[0] if args else None
            cls = model_class(model) if isinstance(model, str) else model
            if not (isinstance(cls, type) and issubclass(cls, Model)):
                # An instance or a `DeferredModel` already has its parameters, so nothing is separated.
                return function(*args, **named)
            declared = parameters_of(cls)
            # A keyword that is no option goes to the model even if it is not declared, so that the model
            # reports the error.
            options = signature(function).parameters
            params = {
                name: named.pop(name) for name in list(named) if name in declared or name not in options
            }
            reject_misspelt(cls, params)
            if ambiguous := params.keys() & set(reserved):
                name = min(ambiguous)
                raise TypeError(
                    f"{name} may be an argument of {function.__name__}() or of the model: "
                    f"write {function.__name__}({cls.__name__}({name}=...))"
                )
            return function(DeferredModel(cls, params), *args[1:], **named)

        return cast(Function, call)

    return decorate
