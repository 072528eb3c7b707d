"""`prove` with inference: its verdicts, its lemmas and its report."""

from __future__ import annotations

import json
import sys
import textwrap

import cvc5
import pytest

from dscheck import Model, Node, Verdict, action, always, explore, lemma, param, prove, require, var
from dscheck.checker.catalogue import model_class, names
from dscheck.checker.proof.all_sizes import attempt
from dscheck.checker.proof.all_sizes.inference import induction
from dscheck.checker.proof.all_sizes.strategy import INTERNAL_ERROR, infer_proof
from support.command import dscheck, popen
from support.sampling import subsample

pytestmark = pytest.mark.slow


class Client(Node):
    holds: bool = var(False)


class Mutex(Model):
    clients: int = param(2)
    is_free: bool = var(True)

    def setup(self):
        self.make(Client, self.clients, "c")

    @action
    def acquire(self, c: Client):
        require(self.is_free)
        self.is_free, c.holds = False, True

    @action
    def release(self, c: Client):
        require(c.holds)
        self.is_free, c.holds = True, False

    @always
    def exclusive(self, a: Client, b: Client):
        return a is b or not (a.holds and b.holds)


class Crowded(Mutex):
    """From `crowd` clients on, one may take the lock from another."""

    crowd = 3
    accepted_doubts = ("never-enabled:steal",)

    @action
    def steal(self, c: Client):
        require(self.clients >= self.crowd)
        c.holds = True


class Queued(Mutex):
    served: list[Client] = var([])


def infer(model, seconds=25):
    return infer_proof(model, [one.name for one in model.declared("always")], seconds, lambda: None)


def answer_with_cvc5(script):
    """Return the answer to each `check-sat`."""
    answers = []
    for query in script.split("(reset)")[:-1]:
        solver = cvc5.Solver(cvc5.TermManager())
        solver.setOption("full-saturate-quant", "true")
        solver.setOption("rlimit", "3000000")
        parser = cvc5.InputParser(solver)
        parser.setStringInput(cvc5.InputLanguage.SMT_LIB_2_6, query, "certificate")
        output = ""
        while not (command := parser.nextCommand()).isNull():
            output += command.invoke(solver, parser.getSymbolManager())
        answers.append(output.split()[0])
    return answers


# -- verdicts


def test_a_model_is_proved_for_any_size_without_lemmas():
    proof = prove(Mutex)
    assert proof.sentence() == "Mutex is proved for any number of clients: exclusive holds in every state"
    assert (proof.verdict, proof.stop, proof.free_parameters) == (Verdict.HOLDS, "proved", ("clients",))
    [source] = proof.inferred_lemmas
    assert source.endswith("return not (a.holds and self.is_free)")
    assert proof.to_json()["inference"]["free"] == {"clients": {"least": 1, "most": None}}
    assert textwrap.indent(source, "    ") in str(proof)
    assert "holds_excludes_is_free" in proof.to_html()


def test_a_large_instance_is_not_searched():
    proof = prove(Mutex, clients=60)
    assert (proof.verdict, proof.free_parameters) == (Verdict.HOLDS, ("clients",))
    assert proof.base_case.depth == 0


def test_a_proof_does_not_claim_an_instance_without_nodes():
    class Idle(Mutex):
        @always
        def has_clients(self):
            return any(True for _ in self.all(Client))

    assert infer(Idle()).free["clients"].least == 1
    assert not infer(Idle(clients=0)).is_proved


@pytest.mark.parametrize(
    ("least", "scope"), [(None, "any value of retries from 1:"), (1, "any value of retries:")]
)
def test_the_first_line_has_a_limit_that_the_model_does_not_declare(least, scope):
    class Retry(Model):
        retries: int = param(2, least=least)
        retried: int = var(0)
        has_given_up: bool = var(False)

        @action
        def retry(self):
            require(not self.has_given_up)
            self.retried += 1
            self.has_given_up = self.retried >= self.retries

        @always
        def is_within_budget(self):
            return self.retried <= self.retries

    assert scope in prove(Retry).sentence()


class Spare(Node):
    pass


@pytest.mark.parametrize(
    ("count_spares", "scope", "least"),
    [
        (lambda clients: clients + 1, "any number of clients:", 1),
        (lambda clients: clients - 1, "any number of clients from 2:", 2),
        (lambda clients: max(0, 7 - clients), "any number of clients, if there is a Spare:", 1),
    ],
    ids=["always", "from two", "up to six"],
)
def test_the_first_line_leaves_out_the_sizes_with_an_empty_class(count_spares, scope, least):
    class Spared(Mutex):
        def setup(self):
            super().setup()
            self.make(Spare, count_spares(self.clients), "s")

        @always
        def has_spare(self):
            return any(one.up for one in self.all(Spare))

    proof = prove(Spared, accept="vacuous:has_spare")
    assert proof.sentence().startswith(f"{Spared.__qualname__} is proved for {scope}")
    assert proof.to_json()["inference"]["free"]["clients"]["least"] == least


@pytest.mark.parametrize("raises", [False, True])
def test_the_first_line_leaves_out_the_sizes_that_setup_rejects(raises):
    class Limited(Mutex):
        def setup(self):
            super().setup()
            if raises and self.clients > 6:
                raise ValueError("too many")
            require(self.clients < 7)

    assert "is proved for any number of clients, if setup accepts it: " in prove(Limited).sentence()


def test_the_first_line_names_the_numbers_that_are_not_free():
    class Keyed(Mutex):
        keys: int = param(2)

        def setup(self):
            super().setup()
            self.labels = [f"k{number}" for number in range(self.keys)]

    assert "is proved for any number of clients, with keys 2: " in prove(Keyed).sentence()


def test_a_setting_of_dscheck_cannot_depend_on_a_free_parameter():
    class Switching(Mutex):
        def setup(self):
            super().setup()
            if self.clients > 6:
                self.network = "persistent"

    inference = infer(Switching())
    assert not inference.free
    assert "an assignment to `network`" in inference.obstacle


def test_a_bug_beyond_the_base_case_is_found(monkeypatch):
    monkeypatch.setattr("dscheck.checker.proof.proof.DEFAULT_SEARCH_STATES", 1)
    proof = prove(Crowded, clients=3, search=1)
    assert (proof.verdict, len(proof.trace.steps)) == (Verdict.VIOLATED, 2)
    assert proof.base_case.states > 1


def test_a_lower_limit_of_the_search_is_kept():
    proof = prove(Crowded, clients=3, search=1)
    assert (proof.verdict, proof.base_case.states, proof.inference) == (Verdict.UNDECIDED, 1, None)


@pytest.mark.parametrize("crowd", [3, 6], ids=["in the samples", "in later walks"])
def test_a_violation_at_another_size_is_a_violation_unless_the_size_was_given(crowd):
    model = type("Crowded", (Crowded,), {"crowd": crowd})
    proof = prove(model)
    assert (proof.verdict, proof.finding.name) == (Verdict.VIOLATED, "exclusive")
    assert (proof.params["clients"], proof.changed_params) == (crowd, ("clients",))
    assert proof.sentence().endswith(f", with clients {crowd}")
    given = prove(model(clients=2))
    assert (given.verdict, given.free_parameters) == (Verdict.HOLDS, ())
    assert ", for these parameters: " in given.sentence()


def test_a_bug_that_no_search_reaches_blocks_the_proof():
    proof = prove(type("Crowded", (Crowded,), {"crowd": 40}))
    assert (proof.verdict, proof.free_parameters) == (Verdict.HOLDS, ())
    assert "Z3 could not show that steal keeps exclusive" in proof.inference.obstacle


def test_a_refusal_has_its_line_and_the_search_is_the_proof():
    proof = prove(Queued)
    assert proof.sentence().startswith("Queued is proved by search, for these parameters: ")
    assert "any size  no proof; not translated in test_inference.py, line " in str(proof)
    assert proof.to_certificate() is None
    assert prove(Queued, infer=False).verdict is Verdict.UNDECIDED


def test_the_counterexample_to_induction_that_blocks_a_proof_is_shown():
    class Even(Model):
        limit: int = param(20)
        total: int = var(0)

        @action
        def add(self):
            require(self.total < self.limit)
            self.total += 2

        @always
        def skips_eleven(self):
            return self.total * self.total != 121

    proof = prove(Even)
    assert (proof.free_parameters, proof.inference.blocker.name) == ((), "skips_eleven")
    assert "counterexample to induction" in str(proof)
    assert "1  add() violates skips_eleven" in str(proof)


def test_a_model_that_is_invalid_at_another_size_is_no_bug_in_dscheck():
    class Numbered(Mutex):
        uses: dict[int, bool] = var({0: False, 1: False})

        @action
        def note(self, c: Client):
            self.uses[self.all(Client).index(c)] = True

    proof = prove(Numbered)
    assert (proof.verdict, proof.free_parameters) == (Verdict.HOLDS, ())
    assert INTERNAL_ERROR not in proof.inference.obstacle


def test_an_error_in_the_translation_leaves_the_other_ways_open(monkeypatch):
    monkeypatch.setattr(attempt, "TransitionSystem", None)
    proof = prove(Mutex)
    assert (proof.verdict, proof.stop) == (Verdict.HOLDS, "exhausted")
    assert proof.inference.obstacle.startswith(INTERNAL_ERROR)


def test_ctrl_c_ends_the_inference(monkeypatch):
    def interrupt(*_):
        raise KeyboardInterrupt

    monkeypatch.setattr(induction, "discharge", interrupt)
    assert prove(Mutex).stop == "interrupted"


# -- lemmas


def test_the_users_lemmas_come_first_and_are_all_proved():
    class Helped(Mutex):
        @lemma
        def held_is_taken(self, c: Client):
            return not c.holds or not self.is_free

        @lemma
        def unneeded(self):
            return self.clients > 0

    proof = prove(Helped)
    assert (proof.lemmas, proof.inferred_lemmas) == (("held_is_taken", "unneeded"), ())


def test_a_lemma_that_fails_at_another_size_is_not_reported_as_proved():
    class Helped(Mutex):
        @lemma
        def small(self):
            return self.clients < 30

    proof = prove(Helped)
    assert (proof.free_parameters, proof.lemmas) == (("clients",), ())


@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize("name", [*subsample(["two_phase_commit", "saga", "cache_aside", "work_queue"])])
def test_printed_lemmas_can_be_pasted(name):
    cls = model_class(name)
    bare = type("Bare", (cls,), dict.fromkeys(one.name for one in cls().declared("lemma")))
    source = textwrap.indent("\n".join(infer(bare()).lemmas), "    ")
    scope = {**vars(sys.modules[cls.__module__]), "Bare": bare, "lemma": lemma}
    exec(compile(f"class Pasted(Bare):\n{source}", "pasted", "exec", dont_inherit=True), scope)
    lemmas = [one.name for one in scope["Pasted"]().declared("lemma")]
    assert lemmas
    assert explore(scope["Pasted"], properties=lemmas, deadlock=False).verdict is Verdict.HOLDS


@pytest.mark.exhaustive
def test_the_lemmas_are_the_same_in_every_process(monkeypatch):
    outputs = set()
    for seed in ("1", "2"):
        monkeypatch.setenv("PYTHONHASHSEED", seed)
        outputs.add(popen("prove", "shard_migration", "--no-progress").communicate()[0])
    [output] = outputs
    assert "@lemma" in output


@pytest.mark.exhaustive
@pytest.mark.parametrize(("name", "free"), [("raft_election", "terms"), ("paxos", "ballots")])
def test_consensus_is_proved_with_at_most_eight_lemmas(name, free, request):
    inference = infer(
        model_class(str(request.config.rootpath / f"benchmarks/proofs/with_lemmas/{name}.py"))()
    )
    assert (list(inference.free), inference.lemmas) == (["nodes", free], ())
    assert len(inference.own_lemmas) <= 8


# -- certificates


def test_cvc5_confirms_a_certificate_and_rejects_a_weakened_one(tmp_path):
    file, data = tmp_path / "proof.smt2", tmp_path / "proof.json"
    assert dscheck("prove", "config_rollout", "--certificate", file, "--json", data).exit_code == 0
    assert json.loads(data.read_text())["inference"]["is_proved"]
    script = file.read_text()
    assert set(answer_with_cvc5(script)) == {"unsat"}
    # The last assertion of each query is the failure of its step.
    weakened = (
        query.rpartition("(assert")[0] + "(check-sat)(reset)" for query in script.split("(reset)")[:-1]
    )
    assert "unsat" not in answer_with_cvc5("".join(weakened))


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    "name",
    [
        "two_phase_commit",
        "payment_ledger",
        "lost_update",
        "saga_orchestrator",
        "shard_migration",
        "xa_recovery",
    ],
)
def test_cvc5_confirms_the_certificates_of_the_catalogue(name):
    assert set(answer_with_cvc5(infer(model_class(name)()).certificate)) == {"unsat"}


def test_no_certificate_is_written_without_an_inferred_proof(tmp_path):
    done = dscheck("prove", "two_phase_commit", "--no-infer", "--certificate", tmp_path / "proof.smt2")
    assert (done.exit_code, list(tmp_path.iterdir())) == (0, [])
    assert "only a proof by inference has a certificate" in done.output


# -- mutants


@pytest.mark.exhaustive
@pytest.mark.parametrize("name", names())
def test_no_mutant_is_proved_even_if_the_samples_miss_its_bug(name, monkeypatch):
    """The samples are the initial states only, so that the check by Z3 alone must reject the mutant."""
    for plans in ("_INSTANCES", "_FURTHER_INSTANCES"):
        monkeypatch.setattr(attempt, plans, [attempt._Plan((0,), (0,), walked=1)])
    monkeypatch.setattr(attempt.Sampler, "walk", lambda sampler, _: list(sampler.rules.initial))
    for mutant in model_class(name).mutants:
        model = mutant(**mutant.caught.params)
        if mutant.breaks in [one.name for one in model.declared("always")]:
            inference = infer(model, seconds=1.5)
            assert not inference.is_proved, mutant
            assert INTERNAL_ERROR not in inference.obstacle, mutant
