"""A store for the tests of `Recorder.watch`, and a specification of one of its keys."""

from __future__ import annotations

from dscheck import Specification
from dscheck.specifications.specification import REFUSED


class Store:
    def __init__(self, missing=KeyError):
        self.values, self.missing = {}, missing

    def put(self, name, value, timeout=None, ttl=None, nx=False, region="eu"):
        if not nx or name not in self.values:
            self.values[name] = value

    def get(self, name, default=None):
        return self.values.get(name, default)

    def delete(self, name):
        del self.values[name]

    def load(self, key):
        if key not in self.values:
            raise self.missing
        return self.values[key]

    get_item = balance = load

    def size(self):
        return len(self.values)


class Cell(Specification):
    """One key of the store, with only the value in `call.argument`."""

    name, functions = "cell", ("put", "get", "balance")

    def initial(self):
        return None

    def step(self, state, call):
        if call.function == "put":
            return call.argument
        return state if call.returned(state) else REFUSED
