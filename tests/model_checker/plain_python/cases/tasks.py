"""Tasks in a dict of dicts, with one invariant over all of them."""

from dscheck import Model, action, always, require, var


class Tasks(Model):
    tasks: dict[int, dict] = var({})

    @action
    def start(self, task: int) -> None:
        require(task not in self.tasks)
        self.tasks[task] = {"state": "running", "tries": 1}

    @action
    def finish(self, task: int) -> None:
        require(self.tasks[task]["state"] == "running")
        self.tasks[task]["state"] = "done"

    @always
    def few_run(self) -> bool:
        return sum(task["state"] == "running" for task in self.tasks.values()) <= 2
