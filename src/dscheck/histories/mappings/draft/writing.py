"""Write the source code of a draft mapping from the guesses about a log.

For records such as `{"conn": "c1", "verb": "Set", "data": 1}`, the code is, in short:

    FUNCTIONS = {"Set": "set", "Get": "get"}

    @mapping
    def read_record(record):
        function = FUNCTIONS.get(record.get("verb"))
        argument = ...
        if function in ("set",):
            argument = record.get("data")
        ...
        return Op(function, argument, result, process=record.get("conn"))

The draft returns [] for a record that is no operation, and None for one that it does not understand. In it,
`...` stands for a value that was not recorded. It is executed, so text from the log may enter it only through
`quote` and `format_comment`.
"""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Final

from dscheck.histories.errors import shorten_input
from dscheck.histories.formats.columns.status.outcome_column import UNLISTED_STATUS
from dscheck.histories.mappings.draft.definitions import iter_definitions
from dscheck.histories.mappings.draft.expressions import FieldAccess, format_comment, quote, quote_all
from dscheck.histories.mappings.draft.guesses import Guesses, Source
from dscheck.histories.mappings.draft.store_code import iter_store_argument, iter_store_result

FUNCTION_NAME: Final = "read_record"
_OP_ROLES: Final = ("process", "key", "transaction", "micro", "invoked", "returned", "duration", "id")
"""The keywords of `Op` whose values come straight from a field."""
_HEADER: Final = (
    "# A draft of a mapping, written by dscheck from guesses. Check it before you trust a verdict."
)


def write_code(guesses: Guesses) -> tuple[str, list[str]]:
    """Return the code of the mapping, and the names of the fields that it does not read."""
    writer = _Writer(guesses)
    return writer.write(), writer.fields.list_unread()


def write_comments(questions: Sequence[str], unread: Sequence[str]) -> str:
    lines = [_HEADER]
    if questions:
        lines += ["#", "# Open questions:"]
    for question in questions:
        lines += format_comment(question, "# - ", "#   ")
    if unread:
        advice = (
            "If one is a condition, an amount or a part of the key, use it. Name those that do not matter in "
            "@mapping(ignore=[...])."
        )
        lines += ["#", *format_comment(f"Not read: {shorten_input(', '.join(unread))}. {advice}")]
    return "\n".join([*lines, "", ""])


class _Writer:
    """Turns guesses into code. `_write` methods return expressions, and `_iter` methods yield lines."""

    def __init__(self, guesses: Guesses) -> None:
        self._guesses, self._roles = guesses, guesses.roles
        self.fields = FieldAccess(guesses)

    def write(self) -> str:
        # The body comes first, since writing it adds the variables. A mapping of events gets a second
        # parameter, `calls`, a dict in which it keeps notes from one record to the next.
        body = list(self._iter_events() if "event" in self._roles else self._iter_operation())
        has_notes = "event" in self._roles
        code = [
            *iter_definitions(self._guesses, self.fields.nulls),
            "",
            self._write_decorator(),
            f"def {FUNCTION_NAME}({'record, calls' if has_notes else 'record'}):",
            *(f"    {line}" for line in (*self.fields.assignments, *body)),
        ]
        names = ("Invoke", "Op", "Return", "fields_of", "mapping", "parse_value")
        imported = [name for name in names if any(re.search(rf"\b{name}\b", line) for line in code)]
        lines = [f"from dscheck import {', '.join(imported)}", "", *code]
        return "\n".join(lines) + "\n"

    def _write_decorator(self) -> str:
        guesses = self._guesses
        options = [f"records={quote(guesses.sample.records)}"] if guesses.sample.records else []
        settings = {"datatype": guesses.datatype} if guesses.datatype else {}
        settings |= (guesses.store.options if guesses.store else {}) | guesses.units
        options += [f"{name}={quote(value)}" for name, value in settings.items()]
        if copies := [field.name for field in guesses.copies if self.fields.is_listed(field)]:
            options.append(f"ignore={quote_all(copies)}")
        keywords = ", ".join(options)
        if not guesses.unanswered:
            return f"@mapping({keywords})" if keywords else "@mapping"
        lines = [f"    {keywords},"] if keywords else []
        lines += [
            "    # The verdict is undecided until you have answered these, and removed them.",
            "    unanswered=[",
            *(f"        {quote(question)}," for question in guesses.unanswered),
            "    ],",
        ]
        return "\n".join(["@mapping(", *lines, ")"])

    def _iter_function(self) -> Iterator[str]:
        field = self._roles.get("function")
        if field is None:
            yield 'function = "txn"' if "micro" in self._roles else "function = None  # which field is it?"
            return
        text = self.fields.write_text(field)
        yield f"function = FUNCTIONS.get({text})"
        if self._guesses.skipped:
            yield from (f"if function is None and {text} in SKIPPED:", "    return []")
        yield "if function is None:"
        if marks := self._guesses.marks:
            blanks = quote_all(dict.fromkeys(blank for mark in marks for blank in mark.blanks))
            yield "    # []: no operation; None: unknown, since the record has a field of one"
            yield from (
                "    fields = [",
                *(f"        {self.fields.write_access(mark)}," for mark in marks),
                "    ]",
            )
            yield f"    return [] if all(field in {blanks} for field in fields) else None"
        else:
            yield "    return None  # unknown; return [] for a record that is no operation"

    def _iter_values(self, variable: str, sources: Mapping[str, Source]) -> Iterator[str]:
        by_code: dict[str, list[str]] = {}
        for name, source in sources.items():
            by_code.setdefault(self.fields.write_value(source), []).append(name)
        yield f"{variable} = ..."
        for code, names in by_code.items():
            yield f"if function in {quote_all(names)}:"
            yield f"    {variable} = {code}"

    def _list_keywords(self, roles: Iterable[str]) -> list[str]:
        fields = self.fields
        return [
            f"{role}={fields.write_value(field) if role == 'micro' else fields.write_optional(field)}"
            for role in roles
            if (field := self._roles.get(role))
        ]

    def _list_outcome(self) -> list[str]:
        """Return the keyword arguments `outcome` and `error`. The cases are, in order:

        1. One field, `reply.field`, holds both results and errors. It is an error if the text of
           `reply.marker`, such as a log level, is in the draft's FAILURES.
        2. All statuses are words that dscheck knows, so `outcomes` is empty. The fields are passed on.
        3. Otherwise the draft's table OUTCOMES translates the status. The error is then the status itself in
           the two cases that are explained below, and else the field of errors, if there is one.
        """
        if reply := self._guesses.reply:
            error, marker = self.fields.write_access(reply.field), self.fields.write_text(reply.marker)
            return [f"error={error} if {marker} in FAILURES else None"]
        if not self._guesses.outcomes:
            return self._list_keywords(("outcome", "error"))
        assignment = f"status = {self.fields.write_access(self._roles['outcome'])}"
        self.fields.assignments.append(assignment)
        is_blank = f"status in {quote_all(self._roles['outcome'].blanks)}"
        outcome = f'outcome=OUTCOMES.get("" if {is_blank} else str(status), {self._write_new_status()})'
        # The statuses are error messages. One that the sample lacks is passed on as the error, because its
        # text may show a timeout.
        if self._roles.get("error") is self._roles["outcome"]:
            return [outcome, f"error=None if {is_blank} or str(status) in OUTCOMES else status"]
        # In a store, a status that is only known to be a failure is passed on as the error too. A word such
        # as BadVersion may then be recognised as a write whose condition was false.
        if self._guesses.store:
            error = self.fields.write_optional(self._roles["error"]) if "error" in self._roles else "None"
            return [
                outcome,
                f'error=status if OUTCOMES.get(str(status), "failure") == "failure" else {error}',
            ]
        return [outcome, *self._list_keywords(["error"])]

    def _write_new_status(self) -> str:
        """Return the code for the outcome of a status that the sample lacks, and OUTCOMES therefore too.

        If the statuses are error messages, or return codes in which 0 is success, a new one is a failure,
        which is written as False. A code of HTTP is passed on, since dscheck knows those. Any other new word
        may mean success. It gets a suffix that makes it invalid, so that it is reported to the user.
        """
        outcomes = self._guesses.outcomes
        if self._roles.get("error") is self._roles["outcome"] or outcomes.get("0") == "ok":
            return "False"
        is_http = all(len(text) == 3 and text.isdigit() for text in outcomes if text)
        return "status" if is_http else f'f"{{status}}{UNLISTED_STATUS}"'

    def _iter_operation(self) -> Iterator[str]:
        yield from self._iter_function()
        yield from self._iter_argument()
        yield from self._iter_result()
        yield from self._iter_condition()
        keywords = [*self._list_keywords(_OP_ROLES), *self._list_outcome()]
        yield from _format_call("Op", [self._write_function(), "argument", "result", *keywords])

    def _iter_argument(self) -> Iterator[str]:
        if store := self._guesses.store:
            return iter_store_argument(self._guesses, self.fields, store)
        return self._iter_values("argument", self._guesses.arguments)

    def _iter_result(self) -> Iterator[str]:
        if store := self._guesses.store:
            yield from iter_store_result(self._guesses, self.fields, store)
        else:
            yield from self._iter_values("result", self._guesses.results)
            yield from self._iter_other_results()

    def _write_function(self) -> str:
        """Return the code for the function of an operation. In a store, `head` is a `get` without a value."""
        has_head = self._guesses.store and "head" in self._guesses.function_names.values()
        return '"get" if function == "head" else function' if has_head else "function"

    def _iter_other_results(self) -> Iterator[str]:
        if messages := self._guesses.messages:  # a poll returns objects, which become (offset, value) pairs
            pair = f"(message[{quote(messages.offset)}], message[{quote(messages.value)}])"
            yield 'if function == "poll" and result is not None:'
            yield f"    result = [{pair} for message in result]"
        if names := self._guesses.flag_functions:
            yield f"if function in {quote_all(names)}:"
            yield "    result = RESULTS.get(str(result), result)"
        if self._guesses.token:  # the result of acquiring a lock is its fencing token, unless it was refused
            name, token = self._guesses.token
            is_given = f"{self.fields.write_access(token)} not in {quote_all(token.blanks)}"
            yield f"if function == {quote(name)} and result not in (False, 0) and {is_given}:"
            yield f"    result = {self.fields.write_value(token)}"
        if self._guesses.has_only_existence:
            yield 'if function == "contains":'
            yield "    result = True  # unless the outcome is that nothing was found"

    def _iter_condition(self) -> Iterator[str]:
        """Yield the code that turns a write with a condition into a `cas`. "If absent" expects None."""
        if (condition := self._guesses.condition) is None:
            return
        is_set = f"{self.fields.write_access(condition.field)} not in {quote_all(condition.field.blanks)}"
        expected = self.fields.write_value(condition.field) if condition.is_expected_value else "None"
        yield f"if function == {quote(condition.function)} and {is_set}:"
        yield f'    function, argument = "cas", ({expected}, argument)'
        if condition.result is not None:
            yield f'    result = {self.fields.write_value(condition.result)} in (True, 1, "t")'

    def _iter_events(self) -> Iterator[str]:
        """Yield the body of a mapping for a log with separate records for calls and returns.

        The record of a return need not repeat the function. So the mapping keeps the function of each pending
        call in the dict `calls`, under its id or else its process. The code is, in short:

            if record.get("type") in ("ok", "fail"):
                function = calls.pop(record.get("conn"), None)
                result = ...
                return Return(result, process=record.get("conn"))
            function = FUNCTIONS.get(record.get("verb"))
            argument = ...
            calls[record.get("conn")] = function
            return Invoke(function, argument, process=record.get("conn"))
        """
        guesses, shared = self._guesses, ("process", "id", "time", "micro")
        event, link = self.fields.write_text(self._roles["event"]), self._write_link()
        yield f"if {event} in {quote_all(guesses.return_words)}:"
        yield f"    function = calls.pop({link}, None)"
        yield from (f"    {line}" for line in self._iter_result())
        # If some returns do not name their process, none is given one.
        is_anonymous = (
            "process" in self._roles and self._roles["process"].share_filled(guesses.return_rows) < 1
        )
        return_roles = [role for role in shared if not (role == "process" and is_anonymous)]
        keywords = [*self._list_keywords(return_roles), *self._list_outcome()]
        yield from (f"    {line}" for line in _format_call("Return", ["result", *keywords]))
        yield from self._iter_function()
        if all(guesses.call_words):  # if "" is among them, calls have no mark that could be required
            yield f"if {event} not in {quote_all(guesses.call_words)}:"
            yield "    return None  # neither an invocation nor a return"
        yield from self._iter_argument()
        call = _format_call(
            "Invoke", [self._write_function(), "argument", *self._list_keywords(("key", *shared))]
        )
        # A client may make a call although its previous one has no return. The draft then first ends that one
        # with an unknown outcome: `return Invoke(...)` becomes `return events + [Invoke(...)]`.
        if guesses.has_lost_returns:
            lost = ", ".join([*self._list_keywords(("process", "time")), 'outcome="unknown"'])
            yield "# the client's previous call may have no record of a return"
            yield f"events = [Return({lost})] if {link} in calls else []"
            call = [call[0].replace("return ", "return events + ["), *call[1:-1], ")]"]
        yield f"calls[{link}] = function"
        yield from call

    def _write_link(self) -> str:
        return self.fields.write_text(self._roles.get("id") or self._roles["process"])


def _format_call(name: str, arguments: Sequence[str]) -> list[str]:
    return [f"return {name}(", *(f"    {argument}," for argument in arguments), ")"]
