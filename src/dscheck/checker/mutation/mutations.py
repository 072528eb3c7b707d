"""`Mutations`: all mutations of one model, and their temporary application to its classes.

There are two kinds: an edit of a function that steps call, such as "without `require(s.up)`", and making a
durable variable volatile, so that a crash resets it. Within `with mutations.apply(patch, ...)`, the function
has the edited code, or the variable has that flag. No file is changed.

An edit may make a loop endless, also in another function. So within `apply`, each loop that could be endless
reports its iterations to the switch, which raises an error if one step makes too many.
"""

import ast
import sys
from collections import Counter
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace
from functools import cached_property
from types import CodeType, FunctionType
from typing import Any

from dscheck.checker.mutation.operators import Edit, list_edits
from dscheck.checker.mutation.outcome import Mutation
from dscheck.checker.mutation.source import SourceFile
from dscheck.checker.mutation.step_code import StepCode
from dscheck.checker.mutation.switch import Switch
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.variables import Variable, variables_of
from dscheck.checker.rules.direct.hooks import step_wrapper
from dscheck.common.account import Omission, name_doubt
from dscheck.common.user_frames import SERVICES


@dataclass(frozen=True)
class Patch:
    """A mutation, with the change that makes it: either `code` and `edit`, or `variable`."""

    mutation: Mutation
    code: CodeType | None = None
    edit: Edit | None = None
    variable: Variable | None = None


class Mutations:
    """The mutations of a model, in source order.

    A mutant is the model itself with the code of one function replaced. So it has the same nodes, variables
    and message classes as the original, and their states can be compared.
    """

    def __init__(self, model: Model) -> None:
        self._model = model
        self.files: dict[str, SourceFile] = {}
        self.left_out: list[Omission] = []
        step_code = StepCode(model)
        self._cached = step_code.cached
        for cache in self._cached:
            function = cache.func if isinstance(cache, cached_property) else cache
            self.left_out.append(_omit(function.__qualname__, "it is cached", "remove the cache"))
        self._functions: dict[CodeType, list[FunctionType]] = {}
        for function in step_code.functions:  # closures share their code
            self._functions.setdefault(function.__code__, []).append(function)
        self._looping: list[CodeType] = []
        """The functions with a loop that a mutation might make endless. Their iterations are counted."""
        self._switch = Switch(model)
        patches = [*self._list_edits(), *self._list_volatile()]
        files = list(self.files)
        patches.sort(key=lambda patch: (files.index(patch.mutation.file), patch.mutation.line))
        self.patches = list(_number_duplicates(patches))
        self._counting = {code: self._compile(code, None) for code in self._looping}
        """For each code in `_looping`, a version that counts its iterations, but has no edit."""

    def _compile(self, code: CodeType, edit: Edit | None) -> CodeType:
        return self.files[code.co_filename].compile_function(code, self._switch, edit)

    def _open(self, name: str, namespace: dict[str, Any]) -> SourceFile:
        if name not in self.files:
            self.files[name] = SourceFile(name, namespace)
        return self.files[name]

    def _list_edits(self) -> Iterator[Patch]:
        for code, [function, *_] in self._functions.items():
            source = self._open(code.co_filename, function.__globals__)
            definition = source.find_function(code)
            if definition is None:
                self.left_out.append(
                    _omit(code.co_qualname, "it has no def in its file", "write it with def")
                )
                continue
            # The name in the report: `make_model.<locals>.Lock.write` becomes `Lock.write`.
            scope = code.co_qualname.rpartition("<locals>.")[2]
            for edit in list_edits(definition):
                yield Patch(
                    _describe(source, scope, edit.operator, edit.description, edit.subject), code, edit
                )
            if source.add_loop_counters(definition):
                self._looping.append(code)

    def _list_volatile(self) -> Iterator[Patch]:
        """Yield a patch for each variable of a node that survives a crash, unless a service declares it.

        A variable that is declared with `durable` always counts. One that is declared with plain `var`
        survives a crash too, but counts only if the model has a crash budget, that is, if it allows crashes.
        """
        layout = self._model.layout
        variables = {  # each with the class that declares it
            variable: next(base for base in cls.__mro__ if name in vars(base))
            for cls in dict.fromkeys(map(type, layout.nodes))
            for name, variable in variables_of(cls).items()
            if variable.is_declared_durable or (variable.durable and "crash" in layout.budgets)
        }
        for variable, owner in variables.items():
            if owner.__module__.startswith(SERVICES):
                continue
            namespace = vars(sys.modules[owner.__module__])
            # If the module has no file, look for the declaration in the files of the functions.
            names = [namespace["__file__"]] if namespace.get("__file__") else list(self.files)
            sources = [self._open(name, namespace) for name in names]
            for source in sources:
                if declaration := source.find_declaration(owner, variable.name):
                    description = f"`{variable.name}` is volatile"
                    mutation = _describe(source, owner.__name__, "volatile", description, declaration)
                    yield Patch(mutation, variable=variable)
                    break
            else:
                self.left_out.append(
                    _omit(f"{owner.__name__}.{variable.name}", "it has no source", "declare it in its class")
                )

    @contextmanager
    def apply(self, patch: Patch | None, max_iterations: int | None) -> Iterator[Switch]:
        """Turn the model into a mutant within the block. Without a patch, only count loop iterations.

        `max_iterations` limits the loop iterations of one step; None means no limit. The switch that is
        yielded records whether a step has reached the edit, and the most iterations in one step.
        """
        self._switch.reset(max_iterations)
        replacements = dict(self._counting)
        # The switch can distinguish the direct run of a step from that of a property only if the step is
        # wrapped.
        with ExitStack() as undo, step_wrapper.set(self._switch.wrap_direct_step):
            if patch is not None and patch.code is not None:
                replacements[patch.code] = self._compile(patch.code, patch.edit)
            if patch is not None and patch.variable is not None:
                undo.callback(setattr, patch.variable, "durable", True)
                patch.variable.durable = False
            for code, compiled in replacements.items():
                for function in self._functions[code]:
                    undo.callback(setattr, function, "__code__", code)
                    function.__code__ = compiled
            self._clear_caches()
            undo.callback(self._clear_caches)
            yield self._switch

    @contextmanager
    def suspend(self, patch: Patch) -> Iterator[None]:
        with ExitStack() as undo:
            if patch.code is not None:
                for function in self._functions[patch.code]:
                    undo.callback(setattr, function, "__code__", function.__code__)
                    function.__code__ = self._counting.get(patch.code, patch.code)  # as in its search
            if patch.variable is not None:
                undo.callback(setattr, patch.variable, "durable", False)
                patch.variable.durable = True
            self._clear_caches()
            undo.callback(self._clear_caches)
            yield

    def _clear_caches(self) -> None:
        """Discard cached results, which may come from a helper that another mutant changed."""
        for cache in self._cached:
            if isinstance(cache, cached_property):
                for owner in (self._model, *self._model.layout.nodes):
                    vars(owner).pop(cache.attrname or "", None)
            else:
                cache.cache_clear()


def _omit(qualified_name: str, reason: str, remedy: str) -> Omission:
    """Return the doubt about code that cannot be mutated."""
    name = name_doubt("not-mutated", qualified_name.replace("<locals>.", "").replace("<lambda>", "lambda"))
    return Omission(qualified_name, 1, f"not mutated: {reason}", remedy, may_hide_violation=True, name=name)


def _describe(
    source: SourceFile, scope: str, operator: str, description: str, subject: ast.expr | ast.stmt
) -> Mutation:
    """Describe a change of the syntax node `subject`, with the reason of a comment that accepts it."""
    comment = source.find_comment(subject)
    return Mutation(
        file=source.name,
        line=subject.lineno,
        scope=scope,
        operator=operator,
        description=description,
        reason="" if comment is None else source.reasons[comment],
        comment_line=comment,
    )


def _number_duplicates(patches: list[Patch]) -> Iterator[Patch]:
    """Make the mutations' keys unique, by appending "(2)", "(3)" and so on to equal descriptions in one
    scope."""
    seen: Counter[str] = Counter()
    for patch in patches:
        mutation = patch.mutation
        seen[mutation.key] += 1
        if (count := seen[mutation.key]) > 1:
            mutation = replace(mutation, description=f"{mutation.description} ({count})")
        yield replace(patch, mutation=mutation)
