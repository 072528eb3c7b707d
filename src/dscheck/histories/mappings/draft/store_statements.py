"""Write a draft's statement for each field of a key-value store's log, and question the unconfirmed ones.

    op   key  data  etag  if_match
    put  x    a     e1
    put  x    b     e2    e1
    get  x    b     e2

By its name, `etag` has the role "version", and gets the statement `result["version"] = parse_tag(cell)`. The
cells confirm that: the read repeats the version of its value's write. A role that they do not confirm becomes
an unanswered question.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Final, NamedTuple

from dscheck.common.lexicon.cells import FLAG_CELLS
from dscheck.common.lexicon.commands import (
    CREATING_COMMANDS,
    CREATING_VERBS,
    EXPIRING_COMMANDS,
    STORE_FUNCTIONS,
)
from dscheck.common.lexicon.roles import STORE_ROLE_BY_HEADER
from dscheck.common.lexicon.times import TTL_UNITS
from dscheck.common.lexicon.words import normalise_cell, normalise_name, split_name
from dscheck.histories.formats.columns.key_value.requests import parse_tag
from dscheck.histories.mappings.draft.guesses import Guesses, Statement, Store
from dscheck.histories.mappings.draft.results import find_wrapped
from dscheck.histories.mappings.draft.sample import Field
from dscheck.histories.mappings.draft.store_roles import (
    ALL_FUNCTIONS,
    ROLE_USES,
    WRITES,
    holds_mostly,
    is_minor,
    simplify_name,
    strip_tag,
)
from dscheck.histories.tables.cells import UNITS
from dscheck.histories.tables.statuses import Status, is_timeout_error, lookup_status

_CONDITION_ROLES: Final = ("if_absent", "if_present", "if_none_match", "if_value", "if_match")
_SHORT_TTL_SECONDS: Final = 10
"""Below this, the tolerance for early expiry is a tenth of the time to live, and not 1 second."""
_MAX_TTL_SECONDS: Final = 10**8
"""A larger number may be the time of expiry."""


def confirm_store_roles(guesses: Guesses) -> None:
    if guesses.store is not None:
        _RoleChecker(guesses, guesses.store).run()


class _Entry(NamedTuple):
    key: str
    value: str
    version: str


class _RoleChecker:
    """Tests the role of each field against the cells, and adds the statements and the questions.

    A role is certain if its test in `run` passes, and only the functions that can have the field do have it.
    A role without a test, such as "lease", always gets a question.
    """

    def __init__(self, guesses: Guesses, store: Store) -> None:
        self._guesses, self._store, self._fields = guesses, store, store.fields
        self._operations = list(guesses.iter_operations())
        version = store.fields.get("version")
        # The name `mod_revision` shows that versions are store revisions.
        self._has_revisions = bool(
            version and STORE_ROLE_BY_HEADER.get(simplify_name(version)) == "mod_revision"
        )
        self._commands = {
            call: store.commands[guesses.roles["function"].texts[call]] for call in guesses.call_rows
        }

    def run(self) -> None:
        checks: dict[str, Callable[[Field], bool]] = {
            "if_absent": self._is_flag,
            "if_present": self._is_flag,
            "succeeded": self._is_flag,
            "if_none_match": lambda field: set(field.texts) <= {"", "*"},
            "if_value": self._is_expected_value,
            "if_match": self._is_expected_version,
            "version": self._confirm_version,
            "ttl": self._confirm_ttl,
            **dict.fromkeys(("revision", "create_revision", "writes"), lambda _: self._has_revisions),
        }
        self._find_flag_among_results()
        for role, field in self._fields.items():
            meaning, functions, code = ROLE_USES[role]
            is_confirmed = role in checks and checks[role](field)
            is_certain = is_confirmed and self._is_only_of(field, functions)
            question = f"Is {field.name} {meaning}?{self._describe_odd_versions(role)}"
            self._add(field, functions, code, "" if is_certain else question)
        self._check_commands()
        self._check_refusals()
        self._add_other_fields()

    def _describe_odd_versions(self, role: str) -> str:
        """Return advice if an expected version is 0 or -1, which often stands for another condition."""
        texts = set(self._fields[role].texts) & {"0", "-1"} if role == "if_match" else ()
        advice = 'give argument[\'if_absent\'] = True for "only if absent", and nothing for "any version"'
        return f" If {' or '.join(sorted(texts))} is no version, {advice}." if texts else ""

    def _add(self, field: Field, functions: Sequence[str], code: str, question: str) -> None:
        """Add a statement for those of the `functions` that the log has, or for all if it has none of them.

        With an empty `code`, the user has to fill in the line. `question` is empty if the role is certain.
        """
        used = tuple(name for name in functions if name in self._guesses.function_names.values())
        self._store.statements.append(Statement(field, used or tuple(functions), code, question))
        if question:
            self._guesses.unanswered.append(question)

    def _iter_texts(self, field: Field, functions: Sequence[str] = ALL_FUNCTIONS) -> Iterator[str]:
        for name, call, end in self._operations:
            if name in functions:
                yield field.texts[call] or field.texts[end]

    def _is_only_of(self, field: Field, functions: Sequence[str]) -> bool:
        texts = set(self._iter_texts(field, [name for name in ALL_FUNCTIONS if name not in functions]))
        return all(not text or text.lower() == "false" for text in texts)

    def _is_flag(self, field: Field) -> bool:
        name = simplify_name(field)
        return all(normalise_cell(text) in ("", name, *FLAG_CELLS) for text in self._iter_texts(field))

    def _is_expected_value(self, field: Field) -> bool:
        written = self._guesses.arguments.get("put")
        if not isinstance(written, Field):
            return False
        pairs = [(old, new) for old, new in zip(field.texts, written.texts, strict=True) if old]
        is_echo = all(old == new for old, new in pairs)
        return not is_echo and holds_mostly(old in written.texts for old, _ in pairs)

    def _is_expected_version(self, field: Field) -> bool:
        """Return whether the field is certainly the version that a write expects.

        Most of its cells must be versions of the log, and its name must suggest the role. The cells must not
        merely repeat the version of their own record (`is_echo`), nor contain a version in a wrapper such as
        `Some(e1)`, which the draft would have to remove.

        With revisions, 0 is the version of an absent key. Otherwise a 0 may mean "absent" or "no condition",
        so the role is uncertain. A field with nothing but `*` names no version, and needs no confirmation.
        """
        expected = [strip_tag(text) for text in self._iter_texts(field) if text and text != "*"]
        if not expected:
            return True
        version = self._fields.get("version")
        if version is None or ("0" in expected and not self._has_revisions) or not _are_tags(expected):
            return False
        versions = {*map(strip_tag, version.texts), "0"} - {""}
        is_echo = all(text in ("", other) for text, other in zip(field.texts, version.texts, strict=True))
        is_named = STORE_ROLE_BY_HEADER.get(simplify_name(field)) == "if_match"
        is_unwrapped = find_wrapped(set(expected) - versions, versions) is None
        return is_named and is_unwrapped and not is_echo and holds_mostly(tag in versions for tag in expected)

    def _confirm_version(self, field: Field) -> bool:
        """Choose the kind of versions, and return whether the field is certainly the version of an entry.

        After `put(x, a)` with the version e1, a `get(x) -> a` should have e1 too. Most reads of written
        values must agree in this way. If there is no such read, it suffices that the log has an expected
        version.

        In addition, the field's name must suggest a role of a store; a read that found nothing must have no
        version; and no read may have a written version in a wrapper, such as `Some(e1)`.
        """
        guesses = self._guesses
        key, argument, result = (
            guesses.roles.get("key"),
            guesses.arguments.get("put"),
            guesses.results.get("get"),
        )
        if not (key and isinstance(argument, Field)) or not _are_tags(filter(None, field.texts)):
            return False
        writes: list[_Entry] = []
        reads: list[_Entry] = []
        for name, call, end in self._operations:
            if not (version := strip_tag(field.texts[end])):
                continue
            if name == "put" and self._may_have_failed(end):
                return False  # it may be the version that was expected, or that was found
            if name == "put":
                writes.append(_Entry(key.texts[call], argument.texts[call], version))
            elif name == "get":
                reads.append(_Entry(key.texts[call], result.texts[end] if result else "", version))
        self._choose_versions(field, writes)
        entries, written = set(writes), {(write.key, write.value) for write in writes}
        repeats = [read in entries for read in reads if (read.key, read.value) in written]
        versions = {write.version for write in writes}
        return (
            STORE_ROLE_BY_HEADER.get(simplify_name(field)) is not None
            and all(read.value for read in reads)
            and find_wrapped({read.version for read in reads} - versions, versions) is None
            and (holds_mostly(repeats) or (not repeats and "if_match" in self._fields))
        )

    def _choose_versions(self, field: Field, writes: Sequence[_Entry]) -> None:
        """Choose the option `versions` of the data type.

        It is "revisions" for one counter of the whole store, "reusable" for numbers that may restart after a
        deletion, and "tags" otherwise. Only the name of the field can show that the numbers must rise.
        """
        name = simplify_name(field)
        if self._has_revisions:
            self._store.options["versions"] = "revisions"
            return
        are_numbers = all(text.isdecimal() for text in map(strip_tag, field.texts) if text)
        may_restart = are_numbers and (
            "ttl" in self._fields or not {"delete", "revoke"}.isdisjoint(self._guesses.functions)
        )
        self._store.options["versions"] = "reusable" if may_restart else "tags"
        # Numbers may be revisions after all, so the choice gets a question, unless they are ETags that cannot
        # restart.
        if are_numbers and (may_restart or name != "etag"):
            last: dict[str, int] = {}
            is_rising = True
            for key, _, version in writes:
                is_rising &= int(version) > last.get(key, -1)
                last[key] = int(version)
            self._guesses.add_question(
                f"Does each key have its own {field.name}? If the store has one that only rises, write "
                "versions='revisions'; if it restarts after a deletion, 'reusable'; and else 'tags'.",
                is_evident=is_rising and STORE_ROLE_BY_HEADER.get(name) == "version",
            )

    def _confirm_ttl(self, field: Field) -> bool:
        """Return whether the cells are positive durations, and choose their unit and the tolerance.

        The unit comes from the last word of the field's name, as in `ttl_ms`, or else from the commands, as
        with `psetex`. If that gives no single unit, this adds its own question, and returns True to avoid a
        second.
        """
        own = TTL_UNITS.get("".join(split_name(str(field.path[-1]))[-1:]))
        commands = {command for call, command in self._commands.items() if field.texts[call]}
        units = {own or EXPIRING_COMMANDS.get(command) for command in commands}
        if len(units) != 1 or (unit := units.pop()) is None:
            self._guesses.unanswered.append(f"Is {field.name} in seconds? If not, change TTL_SECONDS.")
            return True
        self._store.ttl_seconds = UNITS[unit] / UNITS["s"]
        try:
            seconds = [float(text) * self._store.ttl_seconds for text in self._iter_texts(field) if text]
        except ValueError:
            return False
        if not seconds or not all(0 < lifetime < _MAX_TTL_SECONDS for lifetime in seconds):
            return False
        # A key may expire `tolerance` seconds early, and `late` seconds late. `late` would follow
        # `tolerance`, so it is set to keep its usual 1 second.
        if min(seconds) < _SHORT_TTL_SECONDS:
            self._store.options |= {"tolerance": round(min(seconds) / 10, 9), "late": 1}
        return True

    def _find_flag_among_results(self) -> None:
        """Add a question if other functions have replies in the field that holds the results of `get`.

        For example, a field `reply` may have a value for `get`, and 1 or 0 for `setnx`. An unused field is
        normally reported, but this one counts as used, so the 0 would be lost without notice. One constant
        reply such as "OK" says nothing, and needs no question unless the log has calls that may be refused.
        """
        guesses = self._guesses
        result = guesses.results.get("get")
        if result is None:
            return
        functions = [
            name for name in ALL_FUNCTIONS if name != "get" and guesses.arguments.get(name) is not result
        ]
        replies = {result.texts[end] for name, _, end in self._operations if name in functions}
        if replies - {""} and (len(replies) > 1 or self._list_refusable()):
            question = (
                f"What does {result.name} mean for functions other than get? Set result['succeeded'] to True "
                "or False for a conditional write, and result['count'] to 1 or 0 for a delete."
            )
            self._add(result, ROLE_USES["succeeded"].functions, "", question)

    def _check_commands(self) -> None:
        guesses, store = self._guesses, self._store
        store.creating = [text for text, command in store.commands.items() if command in CREATING_COMMANDS]
        ttl, conditional = self._fields.get("ttl"), set(self._list_refusable())
        questions = [
            f"Does {text[:60]!r} write only if the key is absent? If not, remove argument['if_absent']."
            for text in store.creating
            if normalise_name(text) in CREATING_VERBS
        ]
        for name, call, end in self._operations:
            command = self._commands[call]
            if STORE_FUNCTIONS[command] == "cas" and end not in conditional:
                questions.append(f"What does {command} expect? Some of its calls have no condition.")
            needs_ttl = command in EXPIRING_COMMANDS or (name == "expire" and command != "persist")
            if needs_ttl and not (ttl and ttl.texts[call]):
                questions.append(f"What is the time to live of {command}? Some of its calls have none.")
            if name == "list" and "revision" not in self._fields:
                questions.append("Is a listing one snapshot? If so, remove argument['atomic'] = False.")
            if name == "list" and "keys" not in self._fields:
                questions.append("Which field has the keys of a listing? Give it as result['entries'].")
            if name == "head" and not self._has_http_statuses():
                questions.append(f"What shows whether {command} found the key? No field has HTTP's status.")
        guesses.unanswered += dict.fromkeys(questions)

    def _list_refusable(self) -> list[int]:
        """Return the records of the returns of the calls that the store may refuse.

        These are the calls that need an existing key or lease, the commands that need an absent key, and the
        writes with a cell in the field of a condition. A flag such as `if_absent` does not count if it is
        false.
        """
        conditions = [self._fields[role] for role in _CONDITION_ROLES if role in self._fields]
        flags = [self._fields.get(role) for role in ("if_absent", "if_present")]
        return [
            end
            for name, call, end in self._operations
            if name in ("expire", "renew", "revoke")
            or self._commands[call] in CREATING_COMMANDS
            or any(
                field.texts[call] and (field not in flags or FLAG_CELLS.get(field.texts[call].lower(), True))
                for field in conditions
                if name in WRITES
            )
        ]

    def _list_statuses(self, end: int) -> list[str]:
        fields = (self._guesses.roles.get(role) for role in ("outcome", "error"))
        return [normalise_cell(field.texts[end]) for field in fields if field and field.texts[end]]

    def _has_http_statuses(self) -> bool:
        outcome = self._guesses.roles.get("outcome")
        texts = outcome.texts_at(self._guesses.return_rows) if outcome else []
        return any(texts) and all(len(text) == 3 and text.isdigit() for text in texts if text)

    def _may_have_failed(self, end: int) -> bool:
        flag = self._fields.get("succeeded")
        is_refused = flag is not None and not FLAG_CELLS.get(flag.texts[end].lower(), True)
        return is_refused or any(lookup_status(word) is not Status.OK for word in self._list_statuses(end))

    def _check_refusals(self) -> None:
        """Add a question if calls may be refused, but the log has no way to show that.

        The status "ok" may only mean that there was a reply, so a refused write could be taken for a
        successful one. The log can show a refusal if these calls have the flag `succeeded`, or HTTP's
        statuses, or some status that is more specific than ok, failed, unknown or a timeout.
        """
        rows = self._list_refusable()
        statuses = {word: lookup_status(word) for end in rows for word in self._list_statuses(end)}
        flag = self._fields.get("succeeded")
        has_flags = flag is not None and all(flag.texts[end] or self._may_have_failed(end) for end in rows)
        has_refusals = any(
            status not in (Status.OK, Status.FAILED, Status.UNKNOWN) and not is_timeout_error(word)
            for word, status in statuses.items()
        )
        advice = "Give a refusal as result['succeeded'] = False, with the outcome 'ok'."
        if rows and not (has_flags or has_refusals or self._has_http_statuses()):
            self._guesses.unanswered.append(f"What shows that a write was refused? {advice}")
        # "Not found", or a bare negative reply, may or may not mean that the condition was false.
        if vague := [
            word for word, meaning in statuses.items() if meaning in (Status.NOT_FOUND, Status.NEGATIVE)
        ]:
            self._guesses.unanswered.append(f"Was a write with the status {vague[0]} refused? {advice}")

    def _add_other_fields(self) -> None:
        """Add a line to fill for each field that only some functions have, such as an unusual condition."""
        names = list(dict.fromkeys(self._guesses.functions))
        for field in self._guesses.list_unassigned():
            functions = [name for name in names if any(self._iter_texts(field, [name]))]
            if field.name_words and not is_minor(field) and 0 < len(functions) < len(names):
                self._add(field, functions, "", f"What is {field.name}? Only some functions have it.")


def _are_tags(texts: Iterable[str]) -> bool:
    try:
        return all(parse_tag(text) is not None for text in texts)
    except ValueError:
        return False
