"""A leader sends a slice of its log."""

from dscheck import Message, Model, Node, action, always, receive, require, var


class Append(Message):
    entries: list[int]


class Server(Node):
    log: list[int] = var([])


class Replication(Model):
    def setup(self):
        self.leader, self.follower = self.make(Server, 2, "s")

    @action
    def write(self):
        require(not self.leader.log)
        self.leader.log.append(1)
        self.leader.send(self.follower, Append(entries=self.leader.log[0:]))

    @receive
    def on_append(self, s: Server, m: Append):
        s.log.extend(m.entries)

    @always
    def not_ahead(self):
        return len(self.follower.log) <= len(self.leader.log)
