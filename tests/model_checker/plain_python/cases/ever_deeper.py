"""A dict that nests one level deeper in each step."""

from dscheck import Model, action, always, var


class Deep(Model):
    d: dict = var({})

    @action
    def nest(self):
        self.d = {"k": dict(self.d)}

    @always
    def ok(self):
        return len(self.d) < 2
