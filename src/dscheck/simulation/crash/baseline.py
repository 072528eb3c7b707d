"""Runs the command and the check without a fault. A later failure means something only if both work."""

import stat
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial

from dscheck.common.account import Account, Doubt, Guess
from dscheck.common.errors import DscheckError
from dscheck.common.formatting import join_first
from dscheck.common.option_names import format_option
from dscheck.simulation.crash import evidence
from dscheck.simulation.crash.checks import Checker
from dscheck.simulation.crash.commands import CommandResolver
from dscheck.simulation.crash.contents import Content
from dscheck.simulation.crash.folders import Folder
from dscheck.simulation.crash.machine import FolderHost
from dscheck.simulation.crash.result import list_last_lines
from dscheck.simulation.crash.runs import Effect, Run, State
from dscheck.simulation.machines.machine import Caveats
from dscheck.simulation.machines.program import Program
from dscheck.simulation.machines.server import Entry


class _FaultlessRunError(DscheckError):
    """The command or the check fails without a fault."""

    def __init__(self, message: str, output: str, caveats: Caveats, resolver: CommandResolver) -> None:
        self._lines = [message, *(f"  {line}" for line in list_last_lines(output))]
        if caveats.outside_files:
            names = join_first(sorted(caveats.outside_files))
            self._lines.append(f"It tried to write {names}, but files outside the folder are read-only.")
        if caveats.denials:
            self._lines.append(f"The simulation has denied {join_first(sorted(caveats.denials))}.")
        self._lines += [f"{given} was read as {path}" for given, path in resolver.replaced.items()]
        self._lines += resolver.describe_kept_names()
        super().__init__("\n".join(self._lines))

    def format_lines(self) -> list[str]:
        return self._lines


@dataclass
class FirstRun:
    """The command's run without a fault."""

    program: Program
    run: Run
    final: State
    account: Account
    mapped_files: frozenset[str]
    """The files that it has mapped for writing, and left in the folder."""

    @property
    def changed_names(self) -> set[str]:
        """The paths of all its operations that change the folder."""
        return {path for one in self.run.operations if one.effect is Effect.CHANGE for path in one.paths}

    @property
    def has_effect(self) -> bool:
        return bool(self.changed_names or self.final.entries.changes)


@dataclass
class Baseline:
    first: FirstRun
    checker: Checker
    account: Account


def establish_baseline(host: FolderHost, command: Sequence[str], check: str) -> Baseline:
    """Raises DscheckError if the command or the check fails."""
    folder = host.original
    first, command_account = _read_command(host, command)
    checker, check_account = _read_check(host, check, first)
    account = evidence.account_for_folder(folder) + first.account + command_account + check_account
    if first.has_effect:
        account += _doubt_weak_check(checker, folder, first.final)
    return Baseline(first, checker, account)


def _read_command(host: FolderHost, command: Sequence[str]) -> tuple[FirstRun, Account]:
    """The folder's name is a word in `git config`, and a path in `black src`.

    It is taken for a path if the command otherwise fails, changes nothing, or creates an entry of that name.
    """
    literal, as_path = _create_resolvers(host.original, set())
    first = _attempt(partial(_run_command, host, command, literal))
    if not literal.kept_names:
        return _require(first), _account_for(literal)
    if isinstance(first, FirstRun) and first.has_effect and not first.changed_names & literal.kept_names:
        return first, Account(assumptions=tuple(literal.describe_kept_names())) + _account_for(literal)
    copied, watched_mappings = host.copied, host.watched_mappings
    second = _attempt(partial(_run_command, host, command, as_path))
    if isinstance(second, FirstRun):
        return second, _account_for(as_path)
    host.copied, host.watched_mappings = copied, watched_mappings
    return _require(first), _account_for(literal)


def _read_check(host: FolderHost, check: str, first: FirstRun) -> tuple[Checker, Account]:
    """A check that passes with either reading of the folder's name may test nothing with the wrong one."""
    literal, as_path = _create_resolvers(host.original, first.changed_names)
    checker = _attempt(partial(_test_check, host, check, literal, first.final))
    if not literal.kept_names:
        return _require(checker), _account_for(literal)
    other = _attempt(partial(_test_check, host, check, as_path, first.final))
    if not isinstance(other, Checker):
        return _require(checker), _account_for(literal)
    if not isinstance(checker, Checker):
        return other, _account_for(as_path)
    name = min(literal.kept_names)
    reason = f"`{name}` in the check may be a word or the folder"
    doubt = Doubt(reason, f"write '{name}' or ./{name}", name="ambiguous-word")
    return checker, _account_for(literal) + Account(untested=(doubt,))


def _create_resolvers(folder: Folder, new_names: set[str]) -> tuple[CommandResolver, CommandResolver]:
    """Return one that keeps the folder's name, and one that reads it as a path."""
    names = folder.names.keys() | new_names
    return CommandResolver(folder.path, names), CommandResolver(folder.path, names, reads_name_as_path=True)


def _attempt[Result](run: Callable[[], Result]) -> Result | _FaultlessRunError:
    try:
        return run()
    except _FaultlessRunError as error:
        return error


def _require[Result](result: Result | _FaultlessRunError) -> Result:
    if isinstance(result, _FaultlessRunError):
        raise result
    return result


def _account_for(resolver: CommandResolver) -> Account:
    return Account(guesses=tuple(Guess(given, path) for given, path in resolver.replaced.items()))


def _run_command(host: FolderHost, command: Sequence[str], resolver: CommandResolver) -> FirstRun:
    folder, program = host.original, resolver.resolve_words(command)
    host.watched_mappings = frozenset()
    first = _run_once(host, program)
    if first.final.exit_status == 0 and first.mapped_files:
        host.watched_mappings = first.mapped_files
        watched = _run_once(host, program)
        if watched.final.exit_status == 0:
            return watched
        host.watched_mappings = frozenset()  # some call has failed to write to a mapping that was watched
    if first.final.exit_status != 0:
        ending, run = _describe_end(first.final.exit_status), first.run
        message = f"the command {ending} without any fault, in a copy of {folder.path}"
        raise _FaultlessRunError(message, run.log.decode(errors="replace"), run.machine.caveats, resolver)
    return first


def _run_once(host: FolderHost, program: Program) -> FirstRun:
    """On an overlay, the run is repeated until all that it changes was copied beforehand."""
    while True:
        with host.start(program, host.initial) as machine:
            run = Run(host, machine)
            final = run.finish()
            uncopied = machine.list_uncopied()
            if not uncopied:
                account = evidence.account_for_run(run, final, host.watched_mappings)
                mapped = evidence.list_lasting_mappings(run, final)
                return FirstRun(program, run, final, account, mapped)
        host.copied |= uncopied


def _test_check(host: FolderHost, check: str, resolver: CommandResolver, final: State) -> Checker:
    checker, initial = Checker(host, resolver.resolve_script(check)), State(host.initial)
    limits = f" (the check {evidence.HIDDEN_FROM_CHECK})"
    messages = (
        (final, f"after the command has run without any fault; correct the check, or the command{limits}"),
        (initial, "on the folder before the command; an early crash leaves that state, so it must pass"),
    )
    for state, message in messages:
        answer = checker.check(state)
        if not answer.has_passed:
            text = f"the check {_describe_end(answer.exit_status)} {message}"
            raise _FaultlessRunError(text, answer.output, answer.caveats, resolver)
        checker.needless_files |= answer.caveats.outside_files
        checker.copied |= answer.copied
    return checker


def _describe_end(exit_status: int | None) -> str:
    if exit_status is None:
        return f"hangs, or needs a longer {format_option('run_timeout')},"
    return f"exits with {exit_status}"


def _doubt_weak_check(checker: Checker, folder: Folder, final: State) -> Account:
    """Damage the command's result, and return a doubt if the check passes even so.

    If the command only adds files, an early crash leaves none of them. So a check may allow their absence,
    provided that it rejects empty ones.
    """
    damages: dict[str, Content] = {}
    if folder.names and final.entries:
        damages["in an empty folder"] = Content(Folder(folder.path, {}))
    if not any(name in folder.names for name in final.entries.changes):
        new = {name: entry for name, entry in final.entries.changes.items() if entry}
        files = {name: Entry(mode, b"") for name, (mode, _) in new.items() if stat.S_ISREG(mode)}
        if (emptied := final.entries.update(files)) != final.entries:
            damages["if all new files are empty"] = emptied
    answers = (checker.run(final._replace(entries=entries)) for entries in damages.values())
    if not damages or not all(answer.has_passed for answer in answers):
        return Account()
    reason = f"the check passes even {next(iter(damages))}, so it may not notice lost data"
    return Account(untested=(Doubt(reason, "let it fail if a file is missing or empty", name="weak-check"),))
