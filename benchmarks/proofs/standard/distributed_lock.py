"""Hosts pass a lock on with a rising epoch over a network that duplicates, and no epoch has two holders.
With --bug, a host also accepts a transfer for its current epoch, so a duplicate revives the lock.
After protocols/distributed_lock/distributed_lock.ivy in VeriGu/DistAI."""

from dscheck import Message, Model, Node, action, always, choose, param, receive, require, var


class Transfer(Message):
    epoch: int


class Host(Node):
    holds: bool = var(False)
    epoch: int = var(0)
    announced: set[int] = var(set())  # the epochs in which it has taken the lock


class DistributedLock(Model):
    network = "persistent"

    nodes: int = param(3, "hosts", least=1)
    epochs: int = param(3, "the highest epoch", least=1)
    bug: bool = param(False, "accept a transfer for the current epoch")

    def setup(self) -> None:
        first = self.make(Host, self.nodes, "h")[0]
        first.holds, first.epoch = True, 1

    @action
    def hand_over(self, h: Host, to: Host) -> None:
        require(h.holds)
        h.holds = False
        h.send(to, Transfer(epoch=choose(range(h.epoch + 1, self.epochs + 1))))

    @receive
    def on_transfer(self, h: Host, m: Transfer) -> None:
        if m.epoch > h.epoch or (self.bug and m.epoch == h.epoch):
            h.holds, h.epoch = True, m.epoch
            h.announced.add(m.epoch)

    @always
    def one_holder_per_epoch(self, a: Host, b: Host) -> bool:
        return a is b or not (a.announced & b.announced)
