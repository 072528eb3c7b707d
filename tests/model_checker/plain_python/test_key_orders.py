"""A verdict does not rest on the audit's sample of the orders of keys."""

import pytest

from dscheck import Verdict, explore
from dscheck.checker.rules import system
from dscheck.checker.rules.audits import dict_order
from model_checker.plain_python.comparison import Comparison, load_model
from model_checker.plain_python.order_generator import ROUTES, generate_ordered, write_model
from support.doubts import decide_without_coverage

UNOBSERVED = [
    "return sum(d.values())",
    "return d['a'], d.get('z'), 'b' in d, len(d), d == e, 2 in d.values()",
    "return set(d), d.keys() & {'a'}, sorted(d.items()), max(d.values())",
    "return min(d, key=lambda k: (d[k], k))",
    "return any(d[k] > 1 for k in d), all(v % 2 for v in d.values())",
    "return {k: v + 1 for k, v in d.items()}, Counter(d.values())",
    "return choose(list(d)) in d",
    "return len(Box(d).listed)",
    "total = sum\nreturn total(d.values())",
    "for k, v in d.items():\n n += v\n s.add(v)\n e[k] = max(e.get(k, 0), v)\nreturn n, s, e",
    "for k in d:\n xs.append(k)\nxs = sorted(xs)\nreturn xs",
    "for v in d.values():\n if v > 1:\n  return True\nreturn False",
    "for k in list(d):\n if d[k] > 1:\n  del d[k]\nreturn len(d)",
    "e = defaultdict(set)\nfor k, v in d.items():\n e[v].add(k)\nreturn dict(e)",
]
OBSERVED = [
    "return max(d, key=d.get)",
    "return sorted(d, key=lambda k: d[k])",
    "return min(frozenset(k) for k in d)",
    "return min(Rank(v) for v in d.values()).number",
    "return sum(({'a': 1e308, 'b': 1e308, 'c': -1e308}[k] for k in d))",
    "return sum(([k] for k in d), [])",
    "sum = list\nreturn sum(d)",
    "return str(d)",
    "return repr({v if k == 'b' else float(v) for k, v in d.items() if v == 2})",
    "return f'{[d]}'",
    "return '%s' % (d,)",
    "return ''.join(d)",
    "return json.dumps(dict(d))",
    "return dict(d).popitem()",
    "a, b, c = d\nreturn a",
    "return (lambda *keys: keys[0])(*d)",
    "return list(d) == ['a', 'b', 'c']",
    "return OrderedDict(d) == OrderedDict(sorted(d.items()))",
    "return Counter(d).most_common(1)",
    "return {tuple(d)}",
    "return {v: k for k, v in d.items()}",
    "return dict((v, k) for k, v in d.items())",
    "return dict(enumerate(d))",
    "return any(claim(s, k) for k in d), s",
    "return any({'a': True}[k] for k in d)",
    "return any((n := v) for v in d.values()), n",
    "rest = iter(d)\nany(rest)\nreturn set(rest)",
    "def drop(rest):\n any(rest)\n return set(rest)\nreturn drop(iter(d))",
    "def number(ids):\n return {k: next(ids) for k in d}\nreturn number(iter(range(3)))",
    "ys = xs\nys.append(deepcopy(d))\nreturn first(xs[0])",
    "for k in d:\n pass\nreturn k",
    "for k in d:\n n += 1\n e[k] = n\nreturn e",
    "for k in d:\n e[k] = len(e)\nreturn e",
    "for k in d:\n s.add(k)\n break\nreturn s",
    "for k, v in d.items():\n n += v\n d['a'] = 0\nreturn n",
    "for k, v in d.items():\n k = 'a'\n e[k] = v\nreturn e",
    "for k in (k for k in d if not s):\n s.add(k)\nreturn s",
    "for k in d:\n if k == 'a':\n  return 1\n if k == 'b':\n  return 2",
    "match list(d):\n case ['a', *_]:\n  return 1",
]


@pytest.fixture(autouse=True)
def has_no_sample(monkeypatch):
    monkeypatch.setattr(dict_order, "_FOR_SMALL_SEARCH", dict_order.Effort(0, 0))


def assert_violation_is_found(program, mode="default"):
    comparison = Comparison(program.source, depends_only_on_contents=False)
    assert comparison.expected.verdict != "holds"
    assert comparison.compare(mode) == []


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize("body", UNOBSERVED)
def test_an_order_that_no_code_observes_needs_no_audit(body):
    with load_model(write_model(body).source) as cls:
        result = explore(cls())
    assert (decide_without_coverage(result), result.account.left_out) == (Verdict.HOLDS, ())
    assert "the search with ordered keys" not in result.audit_seconds


@pytest.mark.slow
@pytest.mark.sampled(ci=5)
@pytest.mark.parametrize("body", OBSERVED)
def test_each_use_of_an_order_is_found(body):
    assert_violation_is_found(write_model(body))


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize("route", ROUTES)
@pytest.mark.parametrize("mode", ["default", "direct", "symbolic", "resume"])
def test_an_order_is_followed_to_other_holders(route, mode):
    assert_violation_is_found(write_model("return first(d)", route), mode)


@pytest.mark.slow
def test_an_order_is_followed_through_a_fifo_channel():
    source = write_model("return first(d)", ROUTES[-1]).source
    source = source.replace("class Replicas(Model):", "class Replicas(Model):\n    network = 'fifo'")
    with load_model(source) as cls:
        assert explore(cls()).verdict is Verdict.VIOLATED


@pytest.mark.slow
@pytest.mark.parametrize(
    "route", [*ROUTES, ("r.held['z'] = dict(r.held)", "r.held['z']")], ids=lambda route: route[0]
)
def test_a_copied_order_is_found_in_a_narrowed_action(route, monkeypatch):
    monkeypatch.setattr(system, "MIN_NARROWING_COST", 0)
    assert_violation_is_found(write_model("choose(self.left.held)\nreturn first(d)", route))


@pytest.mark.exhaustive
@pytest.mark.parametrize("seed", range(100))
def test_generated_models_agree_with_python(seed):
    assert Comparison.of_seed(seed, generate_ordered).compare("default") == []
