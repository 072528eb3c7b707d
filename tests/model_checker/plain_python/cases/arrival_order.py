"""A reorder buffer that forgets to sort. In Python it applies the updates in the order of arrival."""

from dscheck import Model, action, always, require, var


class Buffer(Model):
    waiting: dict[int, str] = var({})
    applied: list[int] = var([])

    @action
    def arrive(self, number: range(3)):
        require(number not in self.waiting and not self.applied)
        self.waiting[number] = "update"

    @action
    def apply(self):
        require(len(self.waiting) == 3)
        self.applied = list(self.waiting)
        self.waiting.clear()

    @always
    def in_order(self):
        return list(self.applied) == sorted(self.applied)
