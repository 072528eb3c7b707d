"""Observes and restores `django.core.mail.outbox`, which pytest-django also offers as `mailoutbox`."""

import sys
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from importlib import import_module
from typing import Any
from unittest.mock import patch

from dscheck.testing.handlers.comparison.effects import Call
from dscheck.testing.handlers.comparison.outcomes import freeze_arguments
from dscheck.testing.handlers.execution.mocks import NoteCall


class Outbox:
    def __init__(self) -> None:
        self._mail: Any = sys.modules.get("django.core.mail")
        self._list = getattr(self._mail, "outbox", None)
        self._saved = list(self._list or ())

    def restore(self) -> None:
        if self._list is not None:
            self._list[:] = self._saved
            self._mail.outbox = self._list

    @contextmanager
    def observe(self, note: NoteCall) -> Iterator[None]:
        if self._mail is None:
            yield
            return
        backend_class = import_module("django.core.mail.backends.locmem").EmailBackend
        real_send = backend_class.send_messages

        def send(backend: Any, messages: Any) -> Any:
            messages = list(messages)
            count = real_send(backend, messages)
            for message in messages:
                note(partial(_describe, message))
            return count

        with patch.object(backend_class, "send_messages", send):
            yield


def _describe(message: Any) -> Call:
    parts = {"to": sorted(map(str, message.recipients())), "subject": str(message.subject)}
    return Call("mail.send", freeze_arguments((), {**parts, "body": str(message.body)}))
