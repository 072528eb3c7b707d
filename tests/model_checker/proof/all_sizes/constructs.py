"""The constructs that the translation accepts, as snippets. See snippets.py for their variables."""

from __future__ import annotations


def _split_lines(text: str) -> list[str]:
    return [line for line in text.splitlines() if line and not line.startswith("#")]


def split_blocks(text: str) -> list[str]:
    return text.strip().split("\n\n")


CONDITIONS = _split_lines("""
# comparisons
m.i < m.j <= 2 or m.i > 2 or m.j >= m.i + 3
m.i == m.p and m.q != 1
m.opt is None or m.opt > 0
m.opt < 1
m.opt == m.i or (m.opt is not None and m.p is True)
a is b or a.boss is not b
a < b or a.boss == b
(a.x, a) <= (b.x, b)
(m.i, m.opt) < (m.j, 1)
(m.i,) < (m.j, 0) and m.point >= (1, 1)
m.text < "ab" and m.text in "cab"
m.color is Color.RED and m.color.is_red()
m.text == Word.AB
a.name == b.name or a.name == "leader"
m.entry == Entry(1, a) or not m.entry
m.s <= m.t or m.s > m.t
m.s == m.frozen or m.s != {a, b}
m.d == {a: 1} or m.d.keys() == m.s
[a.x, 1] == [b.x, m.j] and [] != m.ints
m.count >= m.j and m.count != 2
# membership
a in m.s and b not in m.t
a.boss in m.s or a.boss in (None, b)
m.j in m.ints or m.p in {1, 2} or m.i in range(m.j)
(a, b) in m.edges or Point(1) in m.points
a in m.d and 1 in m.d.values() and (b, 2) not in m.d.items()
a in m.maybe
m.text in m.named and m.text in LIMITS
a in (n for n in nodes if n.flag)
m.count in m.ints
a in nodes[1:] and b in a.peers
m.s.issubset(m.t) or m.s.issuperset([a]) or m.s.isdisjoint(m.t)
# quantifiers
all(n.x <= a.x for n in nodes)
any(n.flag and n.x for n in m.s)
all(n.boss is None or n in n.boss.votes for n in nodes)
all(any(k.x > n.x for k in nodes) or n.x == 2 for n in nodes)
all(one.x != other.x or one.flag for one, other in m.pairs(Server))
any(u < v for u, v in m.points)
all(value > 1 or key.flag for key, value in m.d.items())
any(m.table.values()) and all(m.sets.values())
has(m.s, lambda n: n.x == a.x)
any(each_with(nodes, lambda n: n.flag))
# counts
len(m.s) > 0
len(m.s) <= 1
len(m.s) == 1
len(m.t) == m.size
len(m.s) > m.size // 2
2 * len(m.s) >= m.size
2 * len(m.s) < m.size
len(m.s) + 1 > m.size // 2
len(m.t) == m.size - 1
len(m.t) < m.size - 1
len(m.s) >= m.j
len(m.s) > len(m.t)
3 * len(m.t) > 2 * m.size
m.is_majority(m.s, Server)
m.is_majority(a.votes | {a}, Server)
sum(n.flag for n in nodes) <= 1
len({n.x for n in nodes}) == 1
len(m.ints) > 1
# classes
isinstance(m.opt, int) and isinstance(m.p, int) and not isinstance(m.i, bool | str)
isinstance(a.boss, (Base, tuple)) and isinstance(m.s, set)
type(m.entry) is Entry
max(n.x for n in nodes) == a.x
min(n.role for n in nodes) == "a"
""")
"""Each is compared as a property."""

EXPRESSIONS = _split_lines("""
# numbers
(m.i + m.j, m.i - m.j, m.i * m.j, -m.i, m.i // m.j, m.i % m.j, 2**3, 6 & 3)
(m.p + m.q, m.p & m.q, m.p | m.q, m.p ^ m.q, not m.i, -m.p)
m.opt + 1
(abs(m.i), int(m.p), int("12"), bool(m.i), bool(m.s), bool(m.text), bool(m.point), bool())
(m.opt or m.j, m.i and m.opt, m.p and m.q, a.boss and a.boss.x)
m.i if m.p else None if m.q else "text"
((k := m.i + 1) + k, k)
(m.count.value, m.count * 2, int(m.count + 1), (m.count - 1).value, abs(m.count), copy.deepcopy(m.count))
# texts, enums and constants
(f"{ORDER[0]}-{1}", m.text + "c", m.text.upper(), len(m.text), m.text[:1], "-".join(str(k) for k in ORDER))
m.text[1]
(m.color.name, m.color.value, Color(2), Color.BLUE, Color.__name__)
(LIMITS.get(m.text), ORDER[m.j - 1], math.gcd(4, 6), Value(m.i), cast(int, m.i), print())
LIMITS[m.text]
a.name
(a.rank(), a.twice(m.i), a.limit(), Server.LIMIT, Server.twice(1), getattr(a, "LIMIT"), a.up)
# calls
(double(m.i), double(m.i, 3), double(m.i, plus=m.j), double(*(m.i, 1)), double(1, **{"plus": 1}))
pack(m.i, *m.point, last=a)
(lambda k, by=m.j: k + by + m.i)(1)
double(m.i, value=1) if m.p else 0
operator.add(m.i, m.j)
# records
(m.point.u, m.point[-1], m.point.total(), m.point._replace(v=m.i), m.point + (a,), m.point[:1], len(m.point))
(m.entry.later, dataclasses.replace(m.entry, node=b))
(Point(m.i), Entry(node=a, term=m.i), copy.copy(m.point))
(a, b, None)[m.i]
((m.i, m.j, 1).index(1), (m.i, m.j, 1).count(1), [m.i, m.j].index(2))
# sequences of nodes
nodes[m.i]
(nodes.index(a), nodes.count(a), len(nodes), len(a.peers), len(m.all(Base)))
nodes[(nodes.index(a) + 1) % m.size]
(frozenset(nodes[m.i :]), frozenset(nodes[: m.i]), frozenset(nodes[m.j : -1]), len(nodes[m.i : m.j]))
frozenset(k for k, n in enumerate(nodes, m.j) if n.flag)
frozenset(n for n, k in zip(nodes, range(m.i, m.j)) if k > 0)
frozenset(n for n, k in zip(nodes, range(m.j), strict=True))
frozenset(zip(nodes, nodes))
frozenset(itertools.combinations(nodes, 2))
frozenset(itertools.product(m.s, m.t))
frozenset(itertools.chain(m.s, [a], m.t))
(frozenset(reversed(nodes)), frozenset(map(lambda n: n.x, m.s)), frozenset(filter(None, m.ints)))
# lists of known length
(tuple(reversed([a, b])), tuple(enumerate((a, b))), tuple(zip((a, b), ORDER)), tuple(ORDER[::-1]))
(tuple(itertools.permutations((a, b))), tuple(itertools.product((a, b), repeat=2)), tuple(range(5, 0, -2)))
(tuple(itertools.combinations((a, b, None), 2)), tuple([a] + [b]), (*ORDER, a), tuple(sorted(ORDER)))
tuple([0] * 2)
# first, least and greatest
next(n for n in nodes if n.flag)
next((n.x for n in nodes if n.x > a.x), None)
(next(iter(sorted(m.s)), None), next(iter(sorted(m.ints)), None), next(iter(a.peers), None))
next((k for k in (m.i, m.j, 2) if k > 1), None)
find(nodes, lambda n: n.x > a.x)
find(range(m.i, m.j), lambda k: k in m.ints)
next(each_with(nodes, lambda n: n.flag), None)
(min(m.i, m.j), max(m.i, m.j, 1), max(a, b), max((a.x, a), (b.x, b)))
(min(m.s, default=None), max(m.ints, default=-1), max(m.d.values(), default=0))
min(m.s)
max((n.x, n) for n in nodes)
max(m.points, default=None)
(max(nodes, key=lambda n: n.x), min(nodes, key=lambda n: (n.flag, -n.x)), max(a, b, key=lambda n: n.x))
max([*(n.x for n in m.s), m.i])
# sizes and sums
(len(m.s), len(m.s | m.t), len(m.ints | {m.i}), len({a, b}), len({m.i, m.j, None}), len(m.d), len(m.table))
(len(m.edges), len(m.points), len({n.boss for n in nodes}), len({(n.x, 1) for n in nodes}))
len({one for one in m.points if one.u == m.j})
(len(range(m.i, m.j)), len([n for n in nodes if n is not a]), len([n for n in nodes if n is a]))
(sum(n.x for n in m.s), sum(m.ints), sum(m.table.values()), sum(len(n.votes) for n in nodes), sum([m.p, m.q]))
sum(1 for n in nodes for k in n.votes if k.flag)
len(m.maybe)
# sets
(m.frozen | m.s, m.frozen & m.s, m.frozen - m.s, m.frozen ^ m.s)
(m.frozen.union(m.s, [a]), m.frozen.intersection(m.s), m.frozen.difference(m.s), m.frozen.copy())
(frozenset({*m.s, a}), frozenset(m.d.keys() - m.s))
(frozenset(copy.copy(m.s)), frozenset(copy.deepcopy(m.ints)))
frozenset((n, k) for n in m.s for k in n.votes if k is not n)
frozenset(Entry(n.x, n) for n in m.s)
frozenset(m.maybe or ())
frozenset({m.frozen, frozenset([a])})
# dicts and tables
(m.d.get(a), m.d.get(a.boss, -1), m.table.get(a.boss, -1), m.table[a], a.next[b], m.named.get(m.text))
m.d[a]
m.table[a.boss]
(frozenset(m.d), frozenset(m.d.values()), frozenset(m.d.items()), frozenset(m.table.items()))
frozenset({n: n.x for n in m.s}.items())
frozenset(({a: 1, b: 2} | m.d).items())
frozenset({**m.d, a: 5}.items())
(frozenset(dict.fromkeys(m.s, m.i).items()), dict([(a, 1), (b, 2)])[a], dict(m.d).get(a), m.d.copy().get(a))
frozenset(m.sets.get(m.i, ()))
# choices
choose(nodes)
(choose(m.s), choose((1, None)), choose(range(m.i, m.j)))
choose(m.points)
choose(m.d) if m.p else choose([n.x for n in m.s])
""")
"""Each is assigned to a variable."""

STATEMENTS = split_blocks("""
m.i, m.j = m.j, m.i
m.i += m.j
m.j *= 2
m.out = m.opt = m.i

(u, v), *rest, last = m.point, a, b, None
m.out = u, v, tuple(rest), last

head, *rest, last = nodes
m.out = head, frozenset(rest), last

u, v = (1, 2, 3) if m.p else m.point

if m.p:
    k = 1
elif m.q:
    return
m.out = k

require(m.i > 0)
assert m.j > 1
if m.p:
    raise ValueError
m.out = 1

require(m.s)
require(a.boss)
require(m.i)

if m.p:
    return 1

match m.entry, m.text:
    case None, "a" | "":
        m.out = 0
    case Entry(term=1, node=node), _ if node is a:
        m.out = 1
    case Entry(term, _), text:
        m.out = term, text

try:
    m.out = m.d[a]
except KeyError:
    m.out = None
else:
    m.p = True

with contextlib.suppress(KeyError):
    del m.d[a]

def shift(k):
    return k + by
by = m.i
first = shift(1)
by = m.j
m.out = first, shift(1)

a.x += 1
b.x += 1
m.out = a.x

a.boss.x = 2

m.s.add(a)
m.s.discard(b)
m.t.remove(a)

m.s.add(a.boss)

m.s.update(m.t)
m.t.difference_update([a])
m.ints.intersection_update(range(m.j))
a.votes.clear()

m.s |= {a}
m.t -= m.s
m.ints &= {0, m.i}
m.frozen |= m.t

m.s.update(n for n in nodes if n in m.t)

m.s = m.frozen
m.s.add(a)

m.s = None if m.p else {a}

m.points.add(Point(m.i, 1))
m.points.discard(Point(1))
m.edges.add((b, a))

alias = m.s
alias.add(a)
m.s.add(b)
m.out = frozenset(alias)

alias = a.votes
b.votes.add(b)
m.out = b in alias

alias = m.s if m.p else m.t
alias.add(a)

old = set(m.s)
m.s.clear()
m.t = old

pair = (m.s, m.t)
holder = {1: pair}
m.s.add(a)
holder[1][1].add(b)
m.out = a in pair[0]

def fill(target):
    target.add(a)
    return target
fill(fill(m.s)).discard(b)

own = set()
alias = own
alias |= {a}
m.s = own
m.s.add(b)

if m.maybe is not None:
    m.maybe.add(a)
else:
    m.maybe = set()

m.maybe.add(a)

m.d[a] = m.i
m.d[b] += 1

m.out = m.d.pop(a, None), m.d.setdefault(b, 7)

m.out = m.d.pop(a)

del m.d[a]
m.d |= {b: 1}

m.d.update(m.table)

m.d.clear()
m.d = {n: 1 for n in m.s}

m.sets.setdefault(m.i, set()).add(a)
m.sets[m.j] = {b}

m.sets[m.j] |= {a}

alias = m.sets[m.j]
m.sets[1].add(a)
m.out = frozenset(alias)

m.table[a] += 1
a.next[b] = m.table[b]
m.named[m.text] = 2

m.table = each(m.i)
a.next = {n: n.x for n in nodes}

m.table = dict.fromkeys(m.t, 1)

m.table.update(m.d)

m.groups[m.p].add(a)
m.groups[m.q] |= {b}

m.groups = each(set())
m.groups[m.p].add(a)

m.count += 1
before = m.count
m.count.add(m.i)
a.acks.reset()
b.acks.add()
m.counts[a].add(2)
m.counts[b] = m.count
m.out = before.value

m.count = m.opt

for n in nodes:
    n.x += 1
    if n.flag:
        continue
    n.votes.add(a)

for n in m.s:
    m.t.add(n)
    m.p = True
    m.d[n] = n.x

for n in nodes:
    m.ints.discard(n.x)
    a.next[n] = n.x

for n in nodes:
    for k in n.votes:
        n.next[k] = 2
        m.edges.add((k, n))

for n in nodes:
    require(n.x <= a.x)
else:
    m.out = 1

for n in m.s:
    assert n.flag

for key, value in m.d.items():
    m.d[key] = value + 1

for key in m.table:
    m.table[key] += 1

for members in m.sets.values():
    members.discard(a)

for k in range(m.i, m.j):
    m.ints.add(k + 1)

for u, v in m.points:
    m.ints.add(u + v)

for n in {a, b}:
    m.s.add(n)

m.maybe = set()
for n in m.s:
    m.maybe.add(n)

total = 0
for k in (m.i, m.j, 2):
    if k == 1:
        break
    if k < 0:
        continue
    total += k
else:
    total = -1
m.out = total

for n in (a, b):
    n.x += 1
    if n.flag:
        return
m.out = 1

for color in Color:
    m.color = color

found = []
for n in nodes:
    if n.flag:
        found.append(n.x)
found.extend([1, 2])
found += [3]
m.out = len(found), sum(found), max(found)

lists = {}
for n in nodes:
    if n.flag:
        lists[n] = [1]
    else:
        lists[n] = [2, 3]
m.out = sum(lists[a])

by_node = {n: set() for n in nodes}
for n in m.s:
    by_node[n].add(a)
m.out = frozenset(by_node[b])

for n in nodes:
    own = set(n.votes)
    own.add(n)
    n.votes = own

k = 0
while k < 3:
    k += 1
    if k == m.j:
        continue
    if k == m.i:
        break
    m.ints.add(k)
m.out = k

keys = m.d.keys()
later = (n for n in keys if n.flag)
m.i = 1
m.out = frozenset(later), len(keys)
""")

INEXACT = split_blocks("""
m.out = m.s.pop()

m.out = next(iter(m.s), None)

m.out = max(m.s, key=lambda n: n.x, default=None)

m.out = m.j // m.i

m.out = any(n is a or 1 // n.x for n in nodes[:2])

for n in nodes:
    require(n.flag)
    assert n.x

try:
    m.out = ORDER[m.i + 1]
except IndexError:
    m.out = None

m.out = max([(1, None), *((n.x, n) for n in nodes)])
""")
"""Their translations have further successors or exceptions."""

SIZED = split_blocks("""
total = 0
for n in nodes:
    total += n.x
    if n.flag:
        break
m.out = total

m.out = tuple(nodes[::-1]), tuple(sorted(reversed(nodes))), tuple(n.x for n in nodes)

m.out = frozenset((n, k) for n, k in zip(nodes, nodes[1:] + nodes[:1]) if n.flag)

for n in nodes:
    n.x = a.x + 1

m.out = m.is_majority(m.s, Server), min(m.s, default=None), nodes[m.i]
""")
"""These are translated for a fixed number of nodes."""

CORNERS = split_blocks("""
lists = {}
for n in nodes:
    if n is a:
        lists[n] = [1]
    else:
        lists[n] = [2, 3]
m.out = sum(lists[a]), sum(lists[b])

head, *rest = tuple(nodes)
m.out = isinstance(rest, list)

m.out = isinstance(frozenset() | {1: 2}.keys(), frozenset)

m.out = isinstance(copy.deepcopy(m.count), int)

kept, k = None if a is b else 1, 0
if a is not b:
    while k < 1:
        k += 1
m.out = kept is None, k

n = a
if a is b:
    for n in nodes:
        pass
    return
m.out = n
""")
"""Rare cases of accepted constructs, which need only a few small states."""
