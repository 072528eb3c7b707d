"""The report says when liveness rests on the restart of a crashed node."""

from dscheck import Model, Node, Verdict, action, budget, eventually, explore, var


class Server(Node): ...


class Service(Model):
    crashes: int = budget("crash", 1)
    reboots: int = budget("restart", 1)
    served: bool = var(False)

    def setup(self):
        self.make(Server, 1, "s")

    @action
    def serve(self, s: Server):
        self.served = True

    @eventually
    def goes_on(self):
        return self.served


def test_the_assumption_of_restarts_names_the_option_that_drops_it():
    assert "set reboots to 0 to keep it down" in explore(Service).account.assumptions[-1]
    assert explore(Service, reboots=0).verdict is Verdict.VIOLATED
    assert "keep it down" not in str(explore(Service, crashes=0).account.assumptions)
