"""Models whose variables grow along a log, or whose actions have many combinations of arguments."""

from typing import Any

from dscheck import Model, action, always, var


class Journal(Model):
    entries: list[int] = var([])

    @action
    def append(self) -> None:
        self.entries.append(len(self.entries))


class Registry(Model):
    known: set[int] = var(set())

    @action
    def register(self) -> None:
        self.known.add(len(self.known))

    @always
    def is_dense(self) -> bool:
        return len(self.known) not in self.known


class Tasks(Model):
    tasks: dict[int, dict[str, Any]] = var({})

    @action
    def start(self, task: int) -> None:
        self.tasks[task] = {"state": "running", "tries": 1}

    @action
    def finish(self, task: int) -> None:
        self.tasks[task]["state"] = "done"

    @action
    def forget(self, task: int) -> None:
        del self.tasks[task]

    @always
    def few_run(self) -> bool:
        return sum(task["state"] == "running" for task in self.tasks.values()) <= 2


class Transfers(Model):
    total: int = var(0)

    @action
    def pay(self, payer: range(100), payee: range(100), amount: range(100)) -> None:  # type: ignore[valid-type]
        self.total += amount
