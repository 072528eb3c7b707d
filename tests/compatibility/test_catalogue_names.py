"""The former names of the catalogue's mutants, properties, actions, messages and helpers keep working."""

from __future__ import annotations

import json
import marshal
import pickle
from pathlib import Path

import pytest

from compatibility import catalogue_counterexamples as counterexamples
from dscheck import (
    Model,
    Verdict,
    always,
    every_step,
    explore,
    follow,
    models,
    mutant,
    mutate,
    prove,
    replay,
    retrace,
    var,
)
from dscheck._compat.catalogue import read_table
from dscheck.checker.catalogue import model_class
from dscheck.models.consensus.raft import Raft
from dscheck.models.messaging.webhook_delivery import BelievesTheLastToCome, NoVersionCheck, WebhookDelivery
from dscheck.testing import conforms
from support.command import dscheck

RELEASE = Path(__file__).with_name("releases") / "f25ede26"
STATES = 514


def list_checked(result):
    return [str(checked.name) for checked in result.properties]


@pytest.mark.sampled(7)
@pytest.mark.parametrize("name", read_table())
def test_each_former_name_is_an_alias_of_the_current_one(name):
    module = models.module(name)
    classes = [value for value in vars(module).values() if isinstance(value, type)]
    owners = [
        module,
        *(cls for cls in classes if issubclass(cls, Model)),
    ]  # a node's methods keep their names
    for former, current in read_table()[name].items():
        having = [vars(owner) for owner in owners if former in vars(owner)]
        assert any(members[former] is members.get(current) for members in having), former


@pytest.mark.slow
def test_a_mutant_is_found_by_its_former_name():
    assert BelievesTheLastToCome is NoVersionCheck
    assert model_class("BelievesTheLastToCome") is NoVersionCheck
    assert model_class("webhook_delivery:believes-the-last-to-come") is NoVersionCheck
    assert dscheck("explore", "webhook_delivery", "--mutant", "BelievesTheLastToCome").exit_code == 1


@pytest.mark.slow
def test_a_property_is_selected_and_compared_by_its_former_name():
    result = explore("webhook_delivery:GivesUp", properties=["in_step"])
    assert list_checked(result) == ["in_step"]
    assert result.finding.name in {"in_step"}
    assert result.finding.name == "converges"
    assert "violates in_step" in result.sentence()
    assert pickle.loads(pickle.dumps(result.finding.name)) == "in_step"
    assert result.finding.name != "nothing_invented"
    assert model_class("webhook_delivery:GivesUp").breaks == "in_step"
    assert dscheck("explore", "webhook_delivery:GivesUp", "--property", "in_step").exit_code == 1


def run_for_json(*arguments):
    return json.loads(dscheck(*arguments, "--json", "-").stdout)


@pytest.mark.slow
@pytest.mark.parametrize(
    "command",
    [
        "explore",
        pytest.param("follow", marks=pytest.mark.slow),
    ],
)
def test_what_is_selected_by_a_former_name_is_reported_under_it(command, tmp_path):
    log = tmp_path / "saved.json"
    if command == "follow":
        log.write_text(json.dumps(explore(NoVersionCheck).to_json()))
    selection = ["--mutant", "believes-the-last-to-come", "--property", "never_goes_back"]
    data = run_for_json(command, "webhook_delivery", *[log][: command == "follow"], *selection)
    assert (data["model"]["name"], data["finding"]["name"]) == ("BelievesTheLastToCome", "never_goes_back")
    assert "never_goes_back" in data["sentence"]
    if command == "explore":
        assert replay(data, NoVersionCheck()).verdict is Verdict.VIOLATED
        assert explore("BelievesTheLastToCome").model == "BelievesTheLastToCome"


@pytest.mark.slow
def test_json_has_the_former_name_beside_each_renamed_one():
    data = explore(NoVersionCheck).to_json()
    assert (data["model"]["name"], data["model"]["former_name"]) == (
        "NoVersionCheck",
        "BelievesTheLastToCome",
    )
    assert data["finding"]["former_name"] == "never_goes_back"
    assert "in_step" in {entry.get("former_name") for entry in data["covered"]["promises"]}
    assert "tell" in {step.get("former_name") for step in data["trace"]["steps"]}
    assert "tell" in map(data["model"]["former_names"].get, data["covered"]["actions"])


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    "check",
    [
        lambda: explore(NoVersionCheck, coverage=True, profile=True),
        lambda: explore(WebhookDelivery, properties=["in_step"]),
        lambda: follow(WebhookDelivery, [{"action": "change"}]),
        pytest.param(lambda: prove(NoVersionCheck), marks=pytest.mark.slow),
        pytest.param(
            lambda: mutate(WebhookDelivery, select=lambda one: "is_newer" in one.key, workers=1),
            marks=pytest.mark.slow,
        ),
    ],
)
def test_json_is_plain_data(check):
    data = check().to_json()
    assert marshal.loads(marshal.dumps(data)) == json.loads(json.dumps(data))  # marshal refuses subclasses


@pytest.mark.slow
def test_mutations_are_selected_by_a_former_name():
    assert dscheck("mutate", "webhook_delivery", "--only", "is_news").exit_code == 0


@pytest.mark.slow
def test_a_users_mutant_may_break_a_former_name():
    class Base(WebhookDelivery):
        pass

    @mutant(of=Base, breaks="in_step")
    class IgnoresEvents(Base):
        def is_news(self, e, version):
            return False

    assert explore(IgnoresEvents).finding.name == IgnoresEvents.breaks == "converges"


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize("name", ["is_news", "is_newer"])
@pytest.mark.parametrize("place", ["subclass", "mixin", "patched subclass", "patched catalogue"])
def test_an_override_is_called_under_either_name(name, place, monkeypatch):
    def accept(self, e, version):
        return True

    mixin = type("Mixin", (), {name: accept} if place == "mixin" else {})
    cls = type("Mine", (mixin, WebhookDelivery), {name: accept} if place == "subclass" else {})
    if place.startswith("patched"):
        monkeypatch.setattr(cls if place == "patched subclass" else WebhookDelivery, name, accept)
    assert explore(cls).verdict is Verdict.VIOLATED
    if place.startswith("patched"):
        monkeypatch.undo()
        assert explore(cls).states == STATES


@pytest.mark.slow
def test_an_overridden_action_is_one_action_with_the_users_name():
    class Mine(WebhookDelivery):
        def tell(self, s, version):
            super().tell(s, version)

    assert [method.name for method in Mine().declared("action")][:2] == ["change", "tell"]
    assert explore(Mine).transitions == explore(WebhookDelivery).transitions


@pytest.mark.slow
def test_a_property_is_removed_by_its_former_name():
    class Mine(model_class("webhook_delivery:GivesUp")):
        in_step = None

    assert explore(Mine).verdict is Verdict.HOLDS


class OwnVariable(WebhookDelivery):
    is_newer: bool = var(False)


class OwnAttribute(WebhookDelivery):
    def setup(self):
        super().setup()
        self.is_newer = "mine"


class OwnHelper(WebhookDelivery):
    def is_newer(self, version):
        return "mine"

    @always
    def sees_its_own(self):
        return self.is_newer(1) == "mine"


class OwnHelperOfTheSameSignature(WebhookDelivery):
    def is_newer(self, e, version):
        return True

    def is_news(self, e, version):
        return self.is_newer(e, version) and super().is_news(e, version)


class OwnProperty(WebhookDelivery):
    @always
    def converges(self):
        return True


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    "cls", [OwnVariable, OwnAttribute, OwnHelper, OwnHelperOfTheSameSignature, OwnProperty]
)
def test_a_new_name_does_not_capture_a_users_member(cls):
    result = explore(cls, accept=["namesake:is_newer", "namesake:converges", "vacuous:sees_its_own"])
    assert (result.verdict, result.states) == (Verdict.HOLDS, STATES)


@pytest.mark.slow
def test_a_users_property_does_not_replace_a_renamed_one():
    assert {"converges", "in_step"} <= set(list_checked(explore(OwnProperty)))


def test_a_property_of_the_same_kind_replaces_a_renamed_one_only_if_it_is_marked_as_an_override():
    class Mine(NoVersionCheck):
        converges = None

        @every_step
        def monotonic_versions(self):
            return True

    assert str(explore(Mine).finding.name) == "never_goes_back"
    Mine.monotonic_versions.__override__ = True
    assert explore(Mine).finding is None


def test_a_helper_that_may_be_an_override_is_one_with_a_doubt():
    class Mine(WebhookDelivery):
        def is_newer(self, e, version):
            return version >= e.known

        @always
        def calls_it(self):
            return self.is_newer(self.endpoint, 9)

    assert "Mine.is_newer overrides the catalogue's method" in str(explore(Mine))
    assert "OwnHelper.is_newer does not override" in str(explore(OwnHelper))


@pytest.mark.slow
def test_setup_may_replace_a_method_under_its_former_name():
    class Mine(WebhookDelivery):
        def setup(self):
            super().setup()
            self.is_news = lambda e, version: True

    assert explore(Mine).verdict is Verdict.VIOLATED


@pytest.mark.slow
def test_logs_stories_and_regression_tests_may_use_former_names():
    log = [{"action": "change"}, {"action": "tell", "args": ["service1", 1]}]
    assert follow(WebhookDelivery, log).verdict is Verdict.HOLDS
    assert follow(WebhookDelivery, log[1:]).verdict is Verdict.VIOLATED
    assert dscheck("follow", "webhook_delivery", "--story", "change; tell(service1, 1)").exit_code == 0
    retraced = retrace(WebhookDelivery(), "change(service1)", "tell(service1, 1)", breaks="never_goes_back")
    assert retraced.obstacle is None


@pytest.mark.slow
def test_a_log_may_name_a_message_by_its_former_class():
    hidden = [method.name for method in Raft().declared("action")] + ["on_request_vote", "on_vote"]
    log = [{"action": "on_append", "node": "s2", "message": {"type": "Append", "term": 1}}]
    assert follow(Raft(nodes=2), log, hidden=hidden, max_hidden=6).verdict is Verdict.HOLDS


@pytest.mark.sampled(49)
@pytest.mark.parametrize("name", counterexamples.list_names(RELEASE))
def test_a_saved_counterexample_is_followed_to_its_end(name, tmp_path):
    saved = counterexamples.read(RELEASE, name)
    file = tmp_path / "saved.json"
    file.write_text(json.dumps(saved))
    result = follow(model_class(name), file, properties=[], allow_vacuous=True)
    assert result.verdict is Verdict.HOLDS, str(result)


@pytest.mark.slow
def test_a_checkpoint_with_former_names_resumes(tmp_path):
    options = {"properties": ["in_step"], "checkpoint": tmp_path}
    assert explore(NoVersionCheck, states=50, **options).stop == "states"
    file = tmp_path / "search.json"
    manifest = json.loads(file.read_text())
    manifest["search"] |= {"model": "BelievesTheLastToCome", "properties": ["in_step"]}
    file.write_text(json.dumps(manifest))
    assert explore(NoVersionCheck, **options).states == explore(NoVersionCheck, properties=["in_step"]).states


def test_a_property_that_is_selected_under_both_names_counts_once():
    assert (
        len(explore(NoVersionCheck, states=50, properties=["in_step", "converges"]).request.properties) == 1
    )


def test_an_adapter_may_have_methods_with_former_names():
    sent = []

    class Adapter:
        version = 0

        def change(self, service):
            self.version += 1

        def tell(self, service, version):
            sent.append(version)

        def state(self):
            return {"service1.version": self.version}

        work = on_changed = on_received = lambda *arguments: None

    conforms(WebhookDelivery(), Adapter)
    assert set(sent) == {1, 2}
