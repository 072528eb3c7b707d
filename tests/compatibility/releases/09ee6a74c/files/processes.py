"""Processes with locals, a loop and a named position, for stored checkpoints and counterexamples."""

from dscheck import Model, Node, always, at, choose, process, var


class Worker(Node):
    pass


class Total(Model):
    total: int = var(0)

    def setup(self) -> None:
        self.workers = self.make(Worker, 2, "w")

    @process
    def add_twice(self, w: Worker):
        for _ in range(2):
            seen = self.total
            yield "writing"
            self.total = seen + choose([1, 2])
            yield

    @always
    def in_range(self) -> bool:
        return self.total <= 8


class Races(Total):
    @always
    def one_writer(self) -> bool:
        return not all(at("writing", self.add_twice, w) for w in self.workers)

    @always
    def every_addition_counts(self) -> bool:
        return self.total >= 2 * sum(at("done", self.add_twice, w) for w in self.workers)
