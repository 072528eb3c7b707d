"""Runs one `async def` against a service, and lists what it can return."""

from __future__ import annotations

from ast import literal_eval

from dscheck import Model, budget, explore, process, var
from dscheck.common.simplifications import list_simplifications


def build_model(service, script, *, crashes=0, losses=0, **settings):
    """Return a model with one service, and one process that stores the result of `script(service)`."""

    class Script(Model):
        crash_budget: int = budget("crash", crashes)
        loss_budget: int = budget("lose", losses)
        result: object = var("unfinished")

        def setup(self):
            [self.service] = self.make(service, 1, "s")
            for name, value in settings.items():
                setattr(self.service, name, value)

        @process
        async def run(self):
            try:
                self.result = await script(self.service)
            except TimeoutError:
                self.result = "timeout"

    return Script()


def collect_results(result):
    """Return the results of the script in a finished search."""
    assert not result.finding, result
    graph = result.to_networkx(limit=200_000)
    assert not graph.graph["incomplete"]
    texts = {variables["result"] for _, variables in graph.nodes(data="variables")}
    return {literal_eval(text) for text in texts} - {"unfinished"}


def list_results(service, script, **options):
    return collect_results(explore(build_model(service, script, **options), audit="none", deadlock=False))


def compare(observed, service, script, *, assumed=None, left_out=None, **options):
    """Require that the model has a server's result, or else that it names the difference.

    The run must then list an assumption with the text `assumed`. For what no model can express, the reference
    must have the text `left_out`.
    """
    result = explore(build_model(service, script, **options), audit="none", deadlock=False)
    assert (observed in collect_results(result)) == (assumed is None and left_out is None), observed
    if assumed:
        assert any(assumed in text for text in result.account.assumptions)
    if left_out:
        assert any(left_out in one.left_out for one in list_simplifications(service))
