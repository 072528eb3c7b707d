"""A subclass does not pass if a method that was meant as an override overrides nothing."""

from __future__ import annotations

from functools import cache
from typing import override

import pytest

from dscheck import Model, Node, Verdict, action, always, explore, follow, models, prove, require, var
from dscheck.checker.catalogue import model_class, text_of
from dscheck.checker.notation.lost_marks import find_renamed_methods
from dscheck.checker.search.lint.methods import list_methods
from dscheck.checker.search.lint.unused import check_unused_methods
from dscheck.models.consensus.raft import Raft
from dscheck.models.messaging.webhook_delivery import Service, Version, WebhookDelivery
from support.doubts import list_doubts, name_doubts


class Tank(Node):
    level: int = var(0)

    def has_room(self):
        return self.level < 2


class Filling(Model):
    tank_class = Tank

    def setup(self):
        [self.tank] = self.make(self.tank_class, 1, "t")

    def may_fill(self):
        return self.tank.has_room()

    @action
    def fill(self):
        require(self.may_fill() and self.tank.level < 3)
        self.tank.level += 1

    @always
    def never_spills(self):
        return self.tank.level <= 2


class Misspelt(Filling):
    def may_fil(self):
        return True


class WithAnotherName(Filling):
    def count_free(self):
        return 3


class CallsSuper(Filling):
    def can_be_filled(self):
        return super().can_be_filled() or True


class Private(Filling):
    def _may_fill(self):
        return True


class Decorated(Filling):
    @override
    def allows(self):
        return True


class Overfills:
    def permits(self):
        return True


class WithMixin(Overfills, Filling):
    pass


class LargeTank(Tank):
    @property
    def is_roomy(self):
        return True


class WithNode(Filling):
    tank_class = LargeTank


@pytest.mark.sampled(4)
@pytest.mark.parametrize(
    ("model", "name", "advice"),
    [
        (Misspelt, "unused-method:may_fil", "should it override `may_fill`?"),
        (WithAnotherName, "unused-method:count_free", "it overrides nothing"),
        (CallsSuper, "unused-method:can_be_filled", "it overrides nothing"),
        (Private, "unused-method:_may_fill", "should it override `may_fill`?"),
        (Decorated, "unused-method:allows", "it overrides nothing"),
        (WithMixin, "unused-method:permits", "it overrides nothing"),
        (WithNode, "unused-method:is_roomy", "it overrides nothing"),
    ],
    ids=lambda value: getattr(value, "__name__", ""),
)
def test_a_method_that_overrides_nothing_and_is_never_called_is_a_doubt(model, name, advice):
    result = explore(model)
    assert (result.verdict, name_doubts(result)) == (Verdict.UNDECIDED, (name,))
    assert advice in list_doubts(result)[0]


REGISTERED = []


def register(function):
    REGISTERED.append(function)
    return function


class Helpful(Tank):
    def find_space(self):
        return 2 - self.level

    def __str__(self):
        return self.name

    def _repr_html_(self):
        return self.name


class WithHelpers(Filling):
    tank_class = Helpful

    def may_fill(self):
        return self.has_space() and super().may_fill()

    def has_space(self):
        return self.tank.find_space() > self._count_reserve()

    @staticmethod
    @cache
    def _count_reserve():
        return 0

    @register
    def describe(self):
        return "a tank"


class WithComputedName(Filling):
    def may_fill(self):
        return getattr(self, f"check_{self.tank.level < 2}".lower())()

    def check_true(self):
        return True

    def check_false(self):
        return False


@pytest.mark.slow
@pytest.mark.parametrize("model", [WithHelpers, WithComputedName])
def test_a_helper_that_is_used_is_no_doubt(model):
    assert explore(model).verdict is Verdict.HOLDS


class AcceptsStaleEvents(WebhookDelivery):
    def is_news(self, e, version):
        return True


class CallsItsOwnOverride(AcceptsStaleEvents):
    def change(self, s: Service):
        require(self.is_news(self.endpoint, s.version))
        super().change(s)


class AssignsInSetup(WebhookDelivery):
    def setup(self):
        super().setup()
        self.is_news = lambda e, version: True


class NeverSends(WebhookDelivery):
    tell = None


class SendsOnlyOnce(WebhookDelivery):
    @action
    def tell(self, s: Service, version: Version):
        require(version == 1)
        self.send_event(s, version)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("model", "former", "current"),
    [
        (AcceptsStaleEvents, "is_news", "is_newer"),
        (CallsItsOwnOverride, "is_news", "is_newer"),
        (AssignsInSetup, "is_news", "is_newer"),
        (NeverSends, "tell", "send_event"),
        (SendsOnlyOnce, "tell", "send_event"),
    ],
)
def test_an_override_under_a_former_name_is_a_doubt(model, former, current):
    result = explore(model)
    assert (result.verdict, name_doubts(result)) == (Verdict.UNDECIDED, (f"renamed-method:{former}",))
    assert f"`{former}` is now `{current}`" in list_doubts(result)[0]


@pytest.mark.slow
def test_a_class_without_source_has_that_doubt_too():
    scope = {"Raft": Raft}
    exec("class VotesForAnyLog(Raft):\n    def is_current(self, s, m): return True", scope)
    result = explore(scope["VotesForAnyLog"], nodes=2, terms=1, crashes=0, properties=["election_safety"])
    assert "`is_current` is now `is_up_to_date`" in "".join(list_doubts(result))


@pytest.mark.slow
def test_other_checks_have_that_doubt_too():
    assert "renamed-method:is_news" in name_doubts(follow(AcceptsStaleEvents, [{"action": "change"}]))
    proof = prove(AcceptsStaleEvents(changes=1), properties=["nothing_invented"])
    assert "renamed-method:is_news" in name_doubts(proof)


@pytest.mark.slow
def test_a_former_name_is_free_for_a_variable():
    class Counts(WebhookDelivery):
        tell: int = var(0)

    assert explore(Counts).verdict is Verdict.HOLDS


@pytest.mark.slow
@pytest.mark.sampled(ci=10)
@pytest.mark.parametrize("name", models.names())
def test_no_method_of_the_catalogue_would_be_doubted_in_a_users_copy(name, tmp_path):
    (tmp_path / f"{name}.py").write_text(text_of(name), "utf-8")
    copied = model_class(str(tmp_path / f"{name}.py"))
    for cls in (copied, *copied.mutants):
        model = cls(**(cls.caught.params if cls.caught else {}))
        assert [*check_unused_methods(list_methods(model)), *find_renamed_methods(model)] == []
