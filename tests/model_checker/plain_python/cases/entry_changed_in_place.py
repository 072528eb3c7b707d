"""A log of dicts, whose entries are marked in place."""

from dscheck import Model, action, always, require, var


class Log(Model):
    log: list[dict] = var([])

    @action
    def add(self):
        require(len(self.log) < 2)
        self.log.append({"committed": False})

    @action
    def commit(self, index: range(2)):
        require(index < len(self.log))
        self.log[index]["committed"] = True

    @always
    def short(self):
        return len(self.log) <= 2
