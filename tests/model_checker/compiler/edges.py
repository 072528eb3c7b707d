"""Expressions and statements at the edges of each operation.

A case is some statements, of which the last may be an expression, its result. It is run for all values of the
`OPERANDS` that it names, and may raise for some of them. The separators are those of writer.py.
"""

OPERANDS = {
    "i": "-7, -2, -1, 0, 1, 2, 6, True",
    "j": "-3, -1, 0, 1, 2",
    "n": "-5, -4, -1, 0, 1, 3, 4",
    "big": "-2**31, -2**31 + 1, -46341, -1, 2, 31, 32, 65536, 2**30, 2**31 - 1, 2**31, 2**64",
    "edge": "-2**31, -1, 1, 31, 46341, 2**31 - 1",
    "lo": "None, -9, -2, 0, 1, 4",
    "hi": "None, -9, -1, 0, 3, 9",
    "step": "None, -2, -1, 2",
    "b": "False, True",
    "xs": "[], [1], [2, 0, 2, 1], [1, True, 0]",
    "ys": "[], [2], [2, 0], [1, 1, 5]",
    "t": "(), (1,), (1, 2), Point(1, 2), (2, 1, 2, 0)",
    "q": "deque(), deque([1]), deque([2, 0, 2, 1])",
    "s": "set(), {1}, {0, 1, 2}, {8, 0, -1}",
    "z": "set(), {1, 2}, {0, 1, 2}, frozenset({1}), frozenset({8, 3})",
    "d": "{}, {1: 0}, {2: 5, 0: 5, 1: -1}",
    "e": "{}, {1: False}, {1: 7, 3: 0, 2: 5}",
    "r": "range(0), range(3), range(5, -2, -3), range(1, 8, 2), range(2, 1)",
    "ps": "[], [(1, 'b'), (0, 'c'), (1, 'a'), (0, 'a')], [(1, 2), Point(1, 2), (True, 2)]",
    "rows": "[], [[]], [[1, 2], [], [1]]",
    "text": "'', 'a', 'ab', 'B a', 'é10'",
    "v": """None, 0, 1, True, '', 'a', Word.A, Word.EMPTY, Level.NONE, Level.LOW, Color.GREEN, (), (1, 2),
        Point(1, 2), Span(1, 2), Rank(1, 2), HighRank(1, 2), [], [1, 2], deque([1, 2]), {1}, frozenset({1}),
        {}, {1: 2}, 1.0, Fraction(1), Box()""",
    "w": "None, 1, 'a', (1, 2), Rank(1, 2), [1, 2], frozenset({1})",
}

CASES = {
    "integers": """
        i + j, i - j, i * j ¦ i // j ¦ i % j ¦ i ** j ¦ i << j ¦ i >> j ¦ i & j, i | j, i ^ j ¦ i / j
        -i, +i, ~(i + 0), abs(i), int(i), bool(i), not i ¦ i < j, i <= j, i == j, i != j, i > j, i >= j
        b & True, b | b, b ^ True, b & 1, b + b, b * b, -b, b // 1, b % 2, b ** 1, b << 0, b >> 0
        big + edge ¦ big - edge ¦ big * edge ¦ big // edge ¦ big % edge ¦ big & edge, big | edge, big ^ edge
        -big ¦ abs(big) ¦ ~big ¦ big < edge, big == edge ¦ big ** 2 ¦ big ** 3 ¦ j ** 31 ¦ j ** 64
        j << 30 ¦ j << 31 ¦ j << 32 ¦ j << 64 ¦ big << 1 ¦ big >> 31, big >> 32, big >> 64, big >> 65
        sum([big, edge]) ¦ sum([edge, 1, -1]) ¦ max(big, edge), min(big, edge) ¦ big + 1 - 1 == big
        list(enumerate('ab', edge)) ¦ list(range(edge - 1, edge)) ¦ len(range(-5, edge)) ¦ big in {2**31, -1}
        i += j; i *= 2; i -= 1; i //= 2; i %= 5; i ¦ i &= j; i |= 4; i ^= 1; i <<= 2; i >>= 1; i **= 2; i
        i * 0.5, i + Fraction(1, 3) ¦ i == 1.0, i < 0.5, Fraction(i + 0, 2) >= 1 ¦ int(i / 2), abs(i / 4)
        sum([0.1] * 10), sum([i, 0.5]) ¦ max(1, 1.0), max(1.0, 1), min(True, 1.0) ¦ {1: 'a'}[1.0]
        {1, 1.0, Fraction(1), True} ¦ [1.0].index(i) ¦ 0.0 == -0.0, -0.0, bool(-0.0), bool(Fraction(0))
        sorted([1.5, i, Fraction(1, 2), 2**40])
        a = float('nan'); a == a, a != a, a < 1, [a] == [a], a in [a]
        int('12'), int(2.9), int(-2.9), int(), bool() ¦ divmod(i, j) ¦ round(i / 2) ¦ pow(i, 2, 5)
    """,
    "values": """
        v == w, v != w ¦ v < w ¦ v >= w ¦ bool(v), not v ¦ v or 5, v and 5 ¦ 1 if v else 2 ¦ v is None
        v is True, v is Level.LOW ¦ [v] == [w], (v,) != (w,) ¦ {0: v} == {0: w} ¦ v in [w], [w].count(v)
        v in {1, 'a', (1, 2), Rank(1, 2), frozenset({1})} ¦ {1: 'x', 'a': 'y', (1, 2): 'z'}.get(v)
        len({v, w}) ¦ {w: 0, v: 1} ¦ len(v) ¦ list(v) ¦ v + v ¦ v * 2 ¦ v[0] ¦ 1 in v ¦ -v ¦ int(v)
        [v, 0] < [v, 1] ¦ (v,) <= (v,) ¦ max([v]), sorted([v]) ¦ copy(v), deepcopy(v) ¦ f'{v}'
        isinstance(v, int), isinstance(v, bool), isinstance(v, str), isinstance(v, tuple)
        isinstance(v, Point), isinstance(v, Rank), isinstance(v, HighRank), isinstance(v, Level)
        isinstance(v, set), isinstance(v, frozenset), isinstance(v, (list, dict)), isinstance(v, deque)
        isinstance(v, float | None), isinstance(v, object), isinstance(v, ())
        type(v) is int, type(v) is tuple, type(v) == Rank, type(v) in (str, set), type(v) is type(w)
        getattr(v, 'x', 9), getattr(v, 'major', 9), getattr(v, 'value', 9) ¦ getattr(v, 'y')
        getattr(v, 'count', None) is None ¦ getattr(v, 'real', 9) ¦ getattr(v, 'total', 9)
        any([v]), all([v]), list(filter(None, [v])) ¦ [5, 6][v] ¦ range(3).count(v), v in range(3)
    """,
    "sequences": """
        xs[n] ¦ t[n] ¦ q[n] ¦ r[n] ¦ text[n] ¦ xs[b] ¦ xs[lo:hi] ¦ [0, 1, 2, 3][lo:hi:step] ¦ xs[::j]
        t[lo:] ¦ t[::step] ¦ (0, 1, 2)[lo:hi:-1] ¦ 'abé'[lo:hi] ¦ text[::step] ¦ list(r[lo::step])
        xs[edge:], xs[:edge], xs[::edge] ¦ xs + ys ¦ t + t, t + (), () + t ¦ xs * j, j * xs ¦ t * j ¦ q + q
        q * j ¦ text * j, text + 'a' ¦ xs + t ¦ q[1:] ¦ xs == ys, xs < ys, xs <= ys, xs > ys, xs >= ys
        t < (1, 2), t <= (1, 2), t > (1,), t == (1, 2) ¦ xs == list(q), q == deque(xs), q == xs
        q < deque(ys) ¦ text < 'a', text >= 'ab', text > 'z', 'a' in text, '' in text
        j in xs, j not in t ¦ j in q, q.count(j) ¦ xs.count(j) ¦ t.count(j) ¦ xs.index(j) ¦ t.index(j)
        q.index(j) ¦ xs.index(2, n) ¦ [2, 0, 2, 1].index(2, j, n) ¦ (2, 0, 2).index(2, n)
        list(range(i)) ¦ list(range(i, j)) ¦ list(range(i, -2, j)) ¦ len(range(j, i, 3)), len(range(i, j, -2))
        i in r ¦ list(reversed(r)), len(r), bool(r), sum(r)
        r == range(0), r == range(0, 3, 1), r == [0, 1, 2]
        r.index(j) ¦ r.start, r.stop, r.step ¦ range(1, 2, 5) == range(1, 2) ¦ [*xs, *t], (*q, 0, *r)
        len(text), list(text), sorted(text), text.upper(), text.split() ¦ '-'.join([text, 'x'])
        f'{i}|{i!r}|{i:03d}|{text!r:>6}|{{}}' ¦ f'{xs}{t}' ¦ f'{d}' ¦ f'{i:{j + 4}}' ¦ f'{s}' ¦ '%s' % i
        str(i), repr(text) ¦ f'{Level.LOW}{Color.RED}{Word.A}{Rank(i)}' ¦ text.startswith(('a', 'B'))
        a = text.split(); a.append('x'); a, text.split() ¦ ''.join(c for c in reversed(text))
    """,
    "lists": """
        xs.append(i) ¦ xs.insert(n, 9) ¦ xs.pop() ¦ xs.pop(n) ¦ xs.remove(j) ¦ xs.extend(t) ¦ xs.extend(xs)
        xs.extend(d) ¦ xs.reverse() ¦ xs.clear() ¦ xs.sort() ¦ xs.sort(reverse=True) ¦ xs[n] = 9 ¦ del xs[n]
        ps.sort(key=lambda p: p[0], reverse=b) ¦ xs.sort(key=lambda x: len(xs) - x) ¦ xs[n] += 3
        a = [0, 1, 2, 3]; a[lo:hi] = ys; a ¦ a = [0, 1, 2, 3]; del a[lo:hi:step]; a ¦ xs[::step] = ys
        xs[1:2] = xs ¦ xs[::-1] = xs ¦ xs[:0] = (x + 1 for x in xs) ¦ xs[3:1] = t ¦ xs[::1] = ys
        xs += t ¦ xs += xs ¦ xs *= j ¦ xs += 'ab' ¦ xs.extend(x + 1 for x in xs if len(xs) < 7)
        xs += (x + 1 for x in xs if len(xs) < 7) ¦ xs.extend(len(xs) for _ in ys)
        q.append(9); q.appendleft(8) ¦ q.pop() ¦ q.popleft() ¦ q.extend(ys) ¦ q.extendleft(ys) ¦ q.extend(q)
        q.extendleft(q) ¦ q.rotate(n) ¦ q.rotate() ¦ q.insert(n, 9) ¦ q.remove(j) ¦ q.reverse() ¦ q.clear()
        q[n] = 9 ¦ del q[n] ¦ q += t ¦ q *= j ¦ q.pop(0) ¦ q.sort() ¦ q[:1] = [] ¦ t[0] = 1 ¦ t.append(1)
        a = deque(xs, maxlen=2); a.append(9); a.appendleft(8); list(a), a.maxlen ¦ list(deque(xs, 1))
    """,
    "sets": """
        s | z, z | s ¦ s & z, z & s ¦ s - z, z - s ¦ s ^ z, z ^ s
        s == z, s != z, s <= z, s < z, s >= z, s > z
        s.union(xs, (7,)), s.union() ¦ z.intersection(xs) ¦ s.intersection(z, [1]) ¦ s.difference(xs, [8])
        z.symmetric_difference(xs) ¦ s.issubset(xs), s.issuperset(xs), s.isdisjoint(xs) ¦ s | xs ¦ s <= xs
        s.add(j) ¦ s.discard(j) ¦ s.remove(j) ¦ s.pop() ¦ s.clear() ¦ z.add(5) ¦ s.update(ys, (7,))
        s.difference_update(ys) ¦ s.intersection_update(ys) ¦ s.symmetric_difference_update(ys)
        s |= z ¦ s &= z ¦ s -= z ¦ s ^= z ¦ s -= s ¦ s ^= s ¦ s |= xs ¦ a = z; a |= {5}; a
        a = z; a -= {1}; a
        {1} & {True}, {True} & {1} ¦ {1, 2} & {True}, {True} & {1, 2} ¦ {True} | {1}, {1} | {True}
        set(xs), frozenset(xs), {*xs} ¦ {True, 1}, {1, True} ¦ {1, 2}.intersection([True])
        a = {1, 2}; a &= {True}; a ¦ a = {Point(1, 2)}; a.add((1, 2)); a ¦ {Level.LOW, 1}, {'a', Word.A}
        s in {frozenset({1})} ¦ {frozenset(s), frozenset(z)} ¦ {s} ¦ {(1, xs)} ¦ z.copy(), copy(z)
        a = {frozenset({1})}; a.discard(s); a ¦ sorted([s, z]) ¦ max(s, z), min(s, z) ¦ [s] < [z]
        sorted(z), sum(z), len(z), max(z, default=None) ¦ list(z) ¦ tuple(z) ¦ [*z] ¦ next(iter(z), None)
        sorted(z, key=lambda x: x % 2) ¦ min(z, key=lambda x: x % 2) ¦ max(z, key=bool) ¦ max(z, key=abs)
        [x for x in z if x > 1] ¦ {x % 2 for x in z} ¦ {x: 0 for x in z} ¦ {x % 2: x for x in z}
        {x or False for x in {8, 0}} ¦ {x == 8 or 1 for x in {8, 0}} ¦ max(x == 8 or 1 for x in {8, 0})
        list(enumerate(z)) ¦ list(zip(z, 'abc')) ¦ list(combinations(z, 2)) ¦ dict.fromkeys(z) ¦ deque(z)
        a, c = z; a, c ¦ (a,) = z; a ¦ gather(*z) ¦ sum(([x] for x in z), []) ¦ '-'.join({'a', 'b', 'c'})
        any(8 // x for x in {8, 0}) ¦ any(8 // (x - 8) for x in {8, 0}) ¦ all(x // x - 1 for x in {1, 8, 0})
        a = []; any(note(a, x) for x in z), a ¦ any((a := x) > 0 for x in z) and a ¦ find(z, bool, None)
        a = iter(z); any(a), sorted(a) ¦ list({8, 0} | s) ¦ list(ODD), list(EVEN) ¦ sum({0.1, 0.2, 0.3, 1e16})
        sorted(frozenset(p) for p in combinations(z, 2)) ¦ {tuple(sorted(p)) for p in combinations(z, 2)}
        for x in z: xs.append(x)
        for x in z: i = i * 2 + x
        for x in z: i += x
        for x in z: i = x
        for x in z: d[x] = 0
        for x in z: s.add(x + len(s))
        for x in z: s.discard(x)
        for x in {8, 0, 3}: pass
        ... x
        for x in z:
        ...     i += 1
        ...     if x > 1: break
        a = set(s)
        ... for x in a: a.add(x + 1)
    """,
    "unordered sequences": """
        {x + 1 for x in (5, *s)} ¦ a = [*s, *z]; len(a), 1 in a, sum(a), sorted(a), bool(a) ¦ (5, *s)[0]
        a = list(s); a[0] ¦ a = list(s); a == list(s) ¦ a = list(s); c = a; a += [7]; len(c) ¦ tuple(s)
        a = list(s); a.append(4); a[-1] ¦ a = list(s); a.sort(); a ¦ set([5] + list(s)) ¦ len((5,) + list(s))
        a = list(s); s.add(9); len(a) ¦ isinstance(list(s), list), type(tuple(s)) is tuple ¦ f'{list(s)}'
        a = tuple(s); {x - y for x, y in zip(a, a)} ¦ next(x for x in (5, *s)) ¦ max((True, *s))
        len({tuple(s)}) ¦ require([x > 0 for x in s] != []) ¦ choose((5, *s)) > 9 ¦ a, *_ = (5, *s); a
        set(product(s, z)) ¦ list(product(s, ys)) ¦ set(permutations(s, 2)) ¦ set(combinations(list(s), 2))
        a = [[x] for x in s]; [x.append(1) for x in a]; sorted(a) ¦ a = [*s]; c = a; a *= 2; len(c)
        match list(s):
        ...     case [_, *_]: result = 1
    """,
    "dicts": """
        d[j] ¦ d.get(j), d.get(j, 9) ¦ j in d, j in d.keys(), j in d.values()
        (j, 5) in d.items()
        d[j] = 9 ¦ d[j] += 1 ¦ del d[j] ¦ d.pop(j) ¦ d.pop(j, None) ¦ d.popitem() ¦ d.setdefault(j)
        d.setdefault(j, 9) ¦ d.clear() ¦ d.update(e) ¦ d.update(ps[:2]) ¦ d.update(d) ¦ d.update(a=1) ¦ d |= e
        d |= [(0, 1), (7, 2)] ¦ d | e ¦ {**d, 1: 8, **e} ¦ d == e, d != e
        d == dict(list(d.items())[::-1])
        d < e ¦ d[1] = d.pop(1) ¦ del d[2]; d[2] = 0; d[0] = 1 ¦ {1: 'a', True: 'b', 0: 'c', 1: 'd'}
        dict(ps) ¦ dict(d) ¦ dict(d, a=1) ¦ dict(b=1, a=2) ¦ dict(zip(xs, ys)) ¦ dict([(1, 2, 3)]) ¦ d.copy()
        dict(['ab', [1, 2]]) ¦ dict.fromkeys(xs) ¦ {x: k for k, x in enumerate(xs)} ¦ d[xs] ¦ d.get(xs)
        list(d), list(d.values()), list(d.items()), len(d.items()), bool(d.values())
        list(reversed(d)), list(reversed(d.values())), list(reversed(d.items())) ¦ d.keys()[0]
        d.keys() & z, d.keys() | z, d.keys() - z, d.keys() ^ z ¦ z & d.keys(), z - d.keys(), z | d.keys()
        d.keys() & e.keys() ¦ d.keys() - [1] ¦ d.items() & e.items(), d.items() - e.items()
        d.keys() == z, d.keys() <= z, z < d.keys() ¦ d.items() == e.items(), d.items() <= e.items()
        d.values() == d.values(), d.keys() == list(d), d.keys() == e.keys() ¦ d.keys().isdisjoint(xs)
        a = d.keys(); c = d.items(); d[7] = 1; list(a), list(c), len(a) ¦ max(d, key=d.get) ¦ min(d.items())
        sorted(d, key=d.get, reverse=b) ¦ a = iter(d); d[7] = 0; next(a)
        a = iter(d.values()); d[1] = 9; list(a)
        for k in d: d[k] += 1
        for k in d: del d[k]
        for k in d: d[k + 5] = 0
        for k, x in d.items(): d[1] = x + k
        for k in d:
        ...     if k == 2: d[9] = d.pop(0)
        for k in d:
        ...     del d[k]
        ...     break
    """,
    "defaults": """
        c = Counter(xs); c[1], c[9], len(c), list(c.items()) ¦ c = Counter(); c[i] += 1; c[j] -= 1; dict(c)
        c = Counter(xs); c.get(9), 9 in c, sorted(c.values()) ¦ c = Counter(xs); c[5] = 0; c == Counter(xs)
        c = Counter(xs); c.update(ys); dict(c) ¦ c = Counter(xs); del c[2]; dict(c) ¦ dict(Counter(d))
        c = Counter(s); sorted(c.items()) ¦ Counter(xs) == d ¦ dict(Counter(xs) | Counter(ys))
        m = defaultdict(list); m[i].append(j); m[0]; dict(m) ¦ m = defaultdict(int); m.get(i), len(m)
        m = defaultdict(int); m[i] += 1; m.update(d); m == d, dict(m) ¦ m = defaultdict(set); m.copy()[1]
        isinstance(Counter(), Counter), type(defaultdict(int)) is dict ¦ deepcopy(defaultdict(int))[1]
        self.counts[j] += 1; self.counts[n] ¦ self.defaults[j].append(i); self.defaults[0]
        self.counts = Counter(ys) ¦ self.defaults = defaultdict(list)
        f = lambda a, /, c=i, *rest, k=[j], **more: (a, c, rest, k, more); f(1), f(1, 2, 3, a=4, k=5, z=6)
        f = lambda **named: named; f(**{'x': i}, y=j) ¦ f = lambda **named: named; f(**{'y': i}, y=j)
        f = lambda **named: named; f(**d) ¦ [f() for f in [lambda x=x: x for x in xs]]
        list(r[lo:hi:step]), len(r[lo:hi]) ¦ v in r ¦ q.rotate(n) ¦ q.extendleft(xs) ¦ xs *= j
        (1, 0) in d.items(), [1, 0] in d.items() ¦ i in iter(xs) ¦ sorted(d, key=d.get), sum(xs, start=i)
        [*map(xs.count, ys)] ¦ dict(zip(xs, ys)) ¦ xs[Level.LOW], list(range(Level.HIGH)), abs(-0.5 * i)
    """,
    "iteration": """
        min(xs), max(xs) ¦ min(xs, default=9), max(xs, default=None) ¦ min(i, j), max(i, j) ¦ max(i, j, 1)
        min(ps), max(ps) ¦ min(ps, key=lambda p: p[0]), max(ps, key=lambda p: p[0]) ¦ max(i, j, key=abs)
        min(xs, key=None, default=0) ¦ min(xs, key=lambda x: -x, default=5) ¦ max(1, 2, default=0) ¦ min(i)
        sorted(xs, reverse=b) ¦ sorted(ps, reverse=b) ¦ sorted(ps, key=lambda p: p[0], reverse=b)
        sorted(range(40), key=lambda x: x * 7 % 3, reverse=b) ¦ sorted(rows) ¦ sorted([1, None])
        a = []; sorted(xs, key=lambda x: note(a, x), reverse=b), a
        a = []; max(xs, key=lambda x: note(a, x)), a
        sorted(['b', 'B', '', 'ab', 'é', '10', '9', Word.A]) ¦ sum(xs), sum(xs, 5)
        sum(xs, start=True)
        sum([True]), sum([], True) ¦ sum(rows, []) ¦ sum(ps, ()) ¦ sum(['a'], '') ¦ sum(rows, xs)
        any(xs), all(xs) ¦ a = iter(xs); any(a), list(a) ¦ a = iter(xs); all(a), list(a)
        a = iter(xs); j in a, list(a) ¦ a = iter(xs); list(a), list(a) ¦ a = iter(xs); list(zip(a, a))
        a = iter(xs); list(zip(a, ys)), list(a) ¦ a = iter(xs); list(zip(ys, a)), list(a) ¦ list(zip())
        list(zip(xs, ys, strict=b)) ¦ list(zip(xs)), list(zip(*ps)) ¦ list(enumerate(xs, j))
        list(enumerate(q, start=1)) ¦ list(reversed(xs)), list(reversed(t)), list(reversed(q))
        list(reversed(iter(xs))) ¦ list(reversed(s)) ¦ len(iter(xs)) ¦ bool(iter(xs)), bool(x for x in xs)
        list(map(abs, xs)), list(map(mix, xs, ys)) ¦ list(filter(None, xs)), list(filter(lambda x: x < 2, xs))
        next(iter(xs)) ¦ next(iter(xs), 9) ¦ next(xs) ¦ a = iter(xs); next(iter(a), 9), next(a, 9)
        list(combinations(xs, j)) ¦ list(permutations(xs, j)) ¦ list(permutations(ys)) ¦ list(pairwise(xs))
        list(combinations(range(5), 3)) ¦ list(product(xs, ys)) ¦ list(product(ys, repeat=j))
        list(product())
        list(product(ys, 'ab', repeat=2)) ¦ list(chain(xs, t, 'a')), list(chain()) ¦ list(chain(*rows))
        list(chain.from_iterable(rows)) ¦ a = iter(xs); list(product(a, a))
        a = iter(xs); xs.append(9); list(a) ¦ a = iter(xs); list(a); xs.append(9); list(a)
        a = reversed(xs); xs.append(9); list(a) ¦ a = reversed(xs); xs.pop(); list(a)
        a = reversed(xs); xs[0] = 9; list(a) ¦ a = enumerate(xs); xs.insert(0, 9); list(a)
        a = zip(xs, xs); xs.reverse(); list(a) ¦ a = map(abs, xs); xs.clear(); list(a)
        a = filter(None, xs); xs.append(9); list(a) ¦ a = chain(xs, ys); ys.append(9); list(a)
        a = combinations(xs, 2); xs.append(9); list(a) ¦ a = product(xs, [0]); xs.clear(); list(a)
        a = permutations(ys, 2); ys.clear(); list(a) ¦ a = pairwise(xs); xs.append(9); list(a)
        a = iter(xs); c = pairwise(a); next(c, None), list(a) ¦ a = iter(q); q.append(9); list(a)
        a = (x + i for x in ys); i = 9; list(a) ¦ a = (x for x in xs); xs = [9]; list(a)
        a = (x for x in xs); xs.append(9); list(a) ¦ a = (y for x in xs for y in ys); ys = [9]; list(a)
        a = (x for x in i); 0 ¦ a = (1 // x for x in xs); next(a, None) ¦ a = (x for x in xs); sum(a), sum(a)
        list(next(iter(y)) for y in rows) ¦ list(map(next, map(iter, rows)))
        a = iter(xs); [(x, next(a, None)) for x in a]
        a = []; c = map(lambda x: note(a, x), xs); next(c, 0), a
        for x in xs: xs.remove(x)
        for x in xs: push(xs, x + 1)
        for k, x in enumerate(xs): del xs[k]
        for x in reversed(xs): xs.remove(x)
        for k, x in enumerate(xs): xs[-1] = x + k
        a = deque(q)
        ... for x in a: a.append(a.popleft())
        a = iter(xs)
        ... for x in a: break
        ... list(a)
    """,
    "aliases": """
        a = xs; a += [9]; a ¦ a = xs; a = a + [9]; a ¦ a = xs; a *= 2; a ¦ a = t; a += (9,); a
        a = q; a += [9]; a ¦ a = s; a |= {9}; a ¦ a = s; a = a | {9}; a ¦ a = d; a |= {9: 9}; a
        a = xs[:]; a.append(9); a ¦ a = list(xs); a.append(9); a ¦ a = xs + []; a.append(9); a
        a = xs * 1; a.append(9); a ¦ a = sorted(xs); a.append(9); a ¦ a = set(s); a.add(9); a
        a = s | set(); a.add(9); a ¦ a = s - set(); a.add(9); a ¦ a = d | {}; a[9] = 9; a
        a = q.copy(); a.append(9); a ¦ a = copy(d); a[9] = 9; a ¦ a = xs or ys; a.append(9)
        rows.copy()[0].append(9) ¦ copy(rows)[-1].append(9) ¦ deepcopy(rows)[0].append(9) ¦ rows[:][0] += [9]
        tuple(rows)[0].append(9) ¦ max(rows).append(9) ¦ sorted(rows)[0].append(9) ¦ [*rows][0].clear()
        a = rows.pop(); a.append(9); a ¦ a = rows[0]; rows[0] = [5]; a.append(9); a ¦ sum([], xs).append(9)
        a = [[]] * 2; a[0].append(i); a ¦ a = dict.fromkeys('ab', []); a['a'].append(i); a
        a = deepcopy([xs, xs]); a[0].append(9); a ¦ a = deepcopy((xs,)); a[0].append(9); a
        a = (xs, 1); xs.append(9); a ¦ a = {0: xs}; a[0].append(9); a.get(0).append(8); a
        a = {}; a.setdefault(0, xs).append(9); a.setdefault(0, ys).append(8); a ¦ a = (xs,); a[0] += [9]
        a = c = []; a.append(i); c ¦ a = [[] for _ in xs]; a[0].append(9); a ¦ a, *c = xs; c.append(9); c
        a = xs; a is xs, a is not ys ¦ xs[:] is xs ¦ [] is [] ¦ rows[0] is rows[0] ¦ rows[0] is rows[-1]
        a = Box(1, xs); a.put(9); a ¦ a = Box(1, xs); c = copy(a); c.put(9); a, c ¦ Box().put(1), Box()
        a = Box(1, xs); c = deepcopy(a); c.put(9); a, c ¦ a = Box(); c = replace(a); c.put(i); a, c
        a = Box(); c = [a, a]; c[0].count += 1; c, a is c[1], a == Box(1)
        a = list(STEPS); a.append(i); a, len(STEPS) ¦ a = deepcopy(GRID); a[0].append(i); a, list(GRID[0])
        a = NAMES | d; a[9] = 9; a ¦ a = EVEN | s; a.add(9); a ¦ a = ODD; a |= s; a, ODD
        for row in rows: row += [9]
        for row in rows: row = row + [9]
    """,
    "records": """
        Point(i), Point(y=i, x=0), Point(*t) ¦ Point(i)._replace(y=j) ¦ Point(1)._replace(z=1) ¦ Point()
        Point(1, x=2) ¦ Point(i).flip(), Point(i).total, Point(i)[-1], Point(i)[:], len(Point(i))
        tuple(Point(i)), Point(i) + (), Point(i) * 1 ¦ Point(i)._asdict() ¦ Point._fields ¦ Point._make(t)
        Point(i, j) < Span(1, 0), Point(i, j) == Span(1, 0) ¦ a = Point(1); a.x = 2
        Rank(i, j) < Rank(1), Rank(i, j) >= Rank(1), Rank(i, j) == Rank(1) ¦ Rank(1) < HighRank(2)
        Rank(1) == HighRank(1), Rank(1) == (1, 0) ¦ Rank(i).promote()
        HighRank(i).promote(by=j) ¦ Rank.of(i), HighRank.of(i), HighRank(0).of(i) ¦ Rank.promote(HighRank(i))
        Rank.weigh(i), Rank(0).weigh(i, minor=1), Rank(i).is_first ¦ a = Rank(1); a.major = 2 ¦ Rank(1).other
        replace(Rank(1, 2), minor=i), replace(HighRank(1)) ¦ replace(Rank(1), other=1) ¦ Rank(1, 2, 3)
        Tagged(1, 'a') == Tagged(i, 'b'), Tagged(1, 'a') in [Tagged(i)] ¦ {Tagged(1, 'a'), Tagged(i, 'b')}
        Tagged(1) < Tagged(2) ¦ {Box()} ¦ Box(i) == Box(1), Box(0, xs) != Box() ¦ Box(items=xs).size
        Interval(i, j) ¦ Interval(i, j) <= Interval(0, 1) ¦ replace(Interval(0, 1), low=i) ¦ Interval(1, 2, 3)
        a = Interval(0, 1); a.low = i; copy(a), deepcopy(a) ¦ a = Box(); a.size = 1
        a = Box().put; a(1), a(2)
        Color(i) ¦ Level(j) ¦ Word(text) ¦ Color['CRIMSON'], Color.CRIMSON.name ¦ Color[text]
        list(Color), list(reversed(Level)), len(Color), Color.RED in Color ¦ Color.RED < Color.BLUE
        Color.BLUE == 1, Color.BLUE.value, bool(Color.GREEN), Color.RED.is_warm(), Color(Color.RED)
        Level.LOW + i, Level.HIGH | 1, Level.LOW * 1 ¦ -Level.LOW, +Level.LOW ¦ abs(Level.LOW)
        int(Level.LOW)
        sorted(Level), max(Level), max(Level.LOW, i) ¦ sum(Level) ¦ list(range(Level.HIGH)) ¦ xs[Level.LOW]
        sorted(Word), Word.A + 'b', Word.A < text, Word.A.name ¦ Word.A.upper() ¦ len(Word.B), Word.A[:]
    """,
    "nodes": """
        a, c, _ = self.cells; a == c, a != c, a is c, a is self.cells[0], a < c, c <= a, a > c, a == 0
        [c.name for c in self.cells[j].peers] ¦ [c.number for c in sorted(reversed(self.cells))]
        max(self.cells).number, min(set(self.cells)).number ¦ [c.number for c in set(self.cells)]
        [(a.number, c.number) for a, c in self.pairs(Cell)] ¦ len(self.all(Cell)), len(self.all(Member))
        self.is_majority(self.cells[:n], Cell) ¦ self.is_majority(set(self.cells[:j]), Cell)
        self.is_majority([self.cells[0]] * 2, Cell) ¦ self.is_majority((c for c in self.cells[n:]), Cell)
        c = self.cells[j]; c.weigh(), c.weigh(extra=5), c.FACTOR, c.is_fresh, c.up, bool(c)
        c = self.cells[j]; c.term, c.advance(), c.term, c.advance() + c.term ¦ self.cells[0].other
        c = self.cells[0]; c.term += c.advance(); c.term
        getattr(self.cells[0], 'term'), getattr(self, 'x', 1)
        isinstance(self.cells[0], Member), type(self.cells[0]) is Cell, isinstance(i, Cell)
        a, c, _ = self.cells; a.heard.add(c); a.heard.add(a); [x.number for x in a.heard], len(c.heard)
        a, c, _ = self.cells; a.heard = {c, a}; [x.number for x in a.heard]
        c = self.cells[0]; a = c.journal; c.journal = [1]; a.append(i); a, c.is_fresh
        c = self.cells[0]; a = c.journal; c.journal += [1]; a.append(i); len(a)
        c = self.cells[0]; a = c.heard; c.heard = {c}; len(a)
        c = self.cells[0]; a = copy(c); c.advance(); a.term
        c = self.cells[0]; a = deepcopy(c); c.journal.append(1); len(a.journal), a == c
        self.scores[self.cells[j]] += 2; list(self.scores.values()), len(self.scores) ¦ self.scores[i]
        self.scores = each(i); sum(self.scores.values()) ¦ self.scores.get(i), i in self.scores
        self.colors |= {Color.BLUE, Color.RED}; self.colors.add(Color.GREEN); list(self.colors)
        self.queues[Color(j)].append(1); [len(x) for x in self.queues.values()], list(self.queues)
        self.queues = each([]); self.queues[Color.RED].append(i); len(self.queues[Color.BLUE])
        a = each(xs); xs.append(1); self.queues = a; xs.append(2); [len(x) for x in self.queues.values()]
        a = self.scores; self.scores = each(1); sum(a.values()) ¦ each(i) == each(1) ¦ bool(each(i))
        choose(xs) ¦ choose(z) ¦ choose(d) ¦ choose(r) ¦ choose(x + 1 for x in ys) ¦ choose(Color)
        choose(ys) - choose(ys) ¦ [choose((0, x)) for x in ys] ¦ b and choose(ys) ¦ choose(rows).append(9)
        require(v) ¦ xs.append(1); require(len(xs) > 2) ¦ a = choose(range(3)); require(a != j); a
    """,
    "syntax": """
        i < j < 2, i == j != 0, 0 <= i > j ¦ i and j, i or j, i and j or 5, not i or j ¦ j in xs == xs
        a = []; note(a, i) < note(a, j) < note(a, 2), a ¦ a = []; note(a, i) and note(a, j) or note(a, 5), a
        a = []; note(a, 1) if note(a, b) else note(a, 2), a
        a = []; {note(a, 1): note(a, 2), note(a, 3): 0}, a
        a = []; {note(a, x): note(a, -x) for x in ys}, a ¦ a = []; note(a, 1) in [note(a, 1), note(a, 2)], a
        a = []; mix(note(a, 1), d=note(a, 2), c=note(a, 3)), a ¦ a = []; Point(y=note(a, 1), x=note(a, 2)), a
        a = []; d[note(a, 1)] = note(a, 2); a ¦ a = []; d[note(a, 1)] += note(a, 2); a
        a = []; xs[note(a, 0):note(a, 2)] = [note(a, 1)]; a ¦ a = []; d.get(1, note(a, 2)), a
        a = []; max(xs, default=note(a, 1), key=note(a, None)), a
        a = []; mix(d=note(a, 1), *[note(a, 2)]), a
        xs + [xs.pop()] ¦ [*xs, xs.pop(), *xs] ¦ xs[-1] + xs.pop() ¦ xs[xs.pop() - 1] ¦ xs[0] += xs.pop(0)
        xs[len(xs) - 2] = xs.pop() ¦ xs == [xs.pop()] ¦ gather(*xs, xs.pop()) ¦ xs.append(xs.pop() + len(xs))
        i + (i := 5) + i ¦ i += (i := 5) ¦ (i, (i := j), i) ¦ i < (i := j) < i + 1 ¦ mix(i, (i := 5))
        [a := x for x in xs], a ¦ [i for i in xs], i ¦ [xs for xs in xs] ¦ [[x for x in x] for x in rows]
        [i := i + x for x in ys], i ¦ [(x, y) for x in xs if x for y in range(x) if y != 1 if x > y]
        i, j = j, i ¦ j, xs[j] = 0, 9 ¦ xs[j], j = 9, 0 ¦ j = xs[j] = 0 ¦ xs[0], xs[-1] = xs[-1], xs[0]
        xs[1], xs[0], *a = xs; a ¦ a, c = t; a, c ¦ a, *c = t; a, c ¦ *a, c = q; a, c ¦ a, *c, k = xs; a, c, k
        [a, (c, *k)] = 1, text; a, c, k ¦ a, c, k = d; a, c, k ¦ a, a = 1, 2; a ¦ () = xs ¦ a: int = i; a
        a = 1; del a; a ¦ del xs[0], xs[0] ¦ assert i, 'text' ¦ assert xs; 1 ¦ a = []; assert 1, note(a, 1); a
        mix(*xs) ¦ mix(1, *ys, *ys, d=i) ¦ mix(1, 2, 3, c=4) ¦ mix(a=1) ¦ mix(1, **{'c': i}) ¦ gather(*t)
        gcd(i, j) ¦ make_adder(i)(j) ¦ a = make_adder(1); c = make_adder(2); a(i), c(i) ¦ (lambda: i)(1)
        a = lambda: i; i = 9; a() ¦ a = lambda x=i: x; i = 9; a(), a(1) ¦ (lambda *a, k=1: (a, k))(*ys, k=i)
        [a() for a in [lambda: x for x in ys]] ¦ [a() for a in [lambda x=x: x for x in ys]]
        [a() for a in (lambda: x for x in ys)] ¦ a = lambda x, y=[]: push(y, x) + len(y); a(1), a(1)
        a = xs.append; xs = []; a(1) ¦ len = lambda x: 9; len(xs) ¦ a = max if b else min; a(1, 2)
        if b: a = 1
        ... a
        for x in xs: pass
        ... x
        for k in range(2):
        ...     if k: xs.append(a)
        ...     a = k
        for x in range(3): xs.append(x); x += 5
        for xs[0] in ys: pass
        for x in xs:
        ...     if x == j: break
        ... else: x = 9
        ... x
        for x in ys:
        ...     for y in xs:
        ...         if y == x: break
        ...     else: continue
        ...     xs.append(x)
        for x in ys:
        ...     for y in (): pass
        ...     else: break
        ...     xs.append(x)
        while xs:
        ...     if xs.pop() == j: break
        ...     if len(xs) % 2: continue
        ...     j += 1
        ... else: j = 9
        def count():
        ...     nonlocal i
        ...     i += 1
        ...     return i
        ... i, count(), i + count(), i
        def outer(x):
        ...     def inner(): return x + i
        ...     x += 1
        ...     return inner
        ... outer(1)(), outer(2)()
        def depth(k):
        ...     if k > 0:
        ...         a = [k]
        ...         return depth(k - 1), a
        ... depth(i)
        def finish():
        ...     try: return xs[0]
        ...     finally: xs.insert(0, 9)
        ... finish()
        def finish():
        ...     try: return 1
        ...     finally: xs.append(2)
        ...     return 3
        ... finish()
        for x in ys:
        ...     try:
        ...         if x == 1: continue
        ...         if x == 0: break
        ...     except KeyError: xs.append(7)
        ...     else: xs.append(8)
        ...     finally: xs.append(x)
        try: a = d[j]
        ... except KeyError: a = 9
        ... a
        try: require(b)
        ... finally: xs.append(1)
        def produce():
        ...     yield from xs
        ...     yield len(xs)
        ... list(produce())
    """,
    "libraries": """
        operator.add(v, w) ¦ operator.lt(v, w) ¦ operator.ne(v, w), operator.not_(v), operator.truth(v)
        operator.contains(v, 1) ¦ operator.getitem(v, j) ¦ operator.neg(v) ¦ operator.add(i)
        operator.eq(a=1)
        list(map(operator.floordiv, xs, ys)) ¦ list(map(operator.invert, ys)) ¦ operator.is_(v, None)
        operator.contains(xs, xs.pop()) ¦ operator.itemgetter(j)(v) ¦ operator.itemgetter(0, j)(xs)
        operator.itemgetter() ¦ sorted(ps, key=operator.itemgetter(1)) ¦ operator.attrgetter('x')(v)
        operator.attrgetter('x.real', 'y')(v) ¦ a = operator.attrgetter(j); 1
        operator.itemgetter(0)(holder=xs)
        functools.partial(mix, i, d=2)(j, d=3) ¦ functools.partial(max, key=abs)(xs) ¦ functools.partial(j)()
        functools.partial(self.cells[0].advance)() ¦ functools.partial(v.x)
        functools.partial(lambda a: a, j)()
        FIRST(v) ¦ COORDINATES(v) ¦ AT_LEAST_ONE(j), AT_LEAST_ONE(j, -2, key=None)
        functools.partial(len).func
        functools.reduce(operator.add, xs, 0) ¦ functools.reduce(operator.add, z, j)
        functools.reduce(max, xs)
        functools.reduce(operator.sub, z, 0) ¦ functools.reduce(operator.add, rows, [])
        math.prod(z, start=j)
        functools.reduce(lambda a, x: xs.append(x) or a, ys, None) ¦ math.prod([big, edge]) ¦ math.prod(v)
        functools.reduce(operator.add, [0.1] * 10, 0) ¦ list(itertools.islice(v, j))
        list(itertools.islice(xs))
        list(itertools.islice(xs, lo, hi)) ¦ list(itertools.islice(xs, lo, None, j))
        itertools.islice(j, 0); 1
        a = iter(xs); list(itertools.islice(a, 1)), list(a)
        a = itertools.islice(xs, 9); xs.append(7); list(a)
        sorted(itertools.islice(z, None)) ¦ list(itertools.islice(z, 1))
        list(itertools.filterfalse(None, xs))
        list(itertools.filterfalse(lambda x: x > j, xs)) ¦ list(itertools.starmap(operator.mul, ps))
        list(itertools.compress(xs, ys))
        list(itertools.takewhile(bool, xs)), list(itertools.dropwhile(bool, xs))
        a = itertools.takewhile(xs.append, ys); xs[:], list(a) ¦ list(itertools.accumulate(xs, initial=j))
        a = itertools.accumulate(xs); xs.append(7); list(a) ¦ list(itertools.accumulate(xs, max))
        list(itertools.zip_longest(xs, ys, fillvalue=v))
        a = list(itertools.zip_longest(rows)); a[0][0].append(1)
        a = iter(xs); list(itertools.zip_longest(a, a)) ¦ a = iter(xs); heapq.nsmallest(0, a), list(a)
        [(k, list(g)) for k, g in itertools.groupby(xs)] ¦ list(heapq.merge(xs, ys)) ¦ heapq.nlargest(j, xs)
        heapq.heapify(xs) ¦ heapq.heappush(xs, j) ¦ heapq.heappop(xs) ¦ heapq.heappush(t, 1)
        heapq.heappop(rows)
        a = []; heapq.heappush(a, xs); xs.append(7); a ¦ bisect.insort(ys, j), bisect.bisect_left(ys, 1)
        a = bytearray(2); a[0] += 1; a[0] ¦ a = OrderedDict(); a[j] = 1; len(a) ¦ math.isqrt(i), math.fsum(xs)
        a = list_up_to(j); a.append(1); a.pop(), len(a) ¦ square(j) ¦ square(xs)
        logging.getLogger('edges').debug('%s', xs.pop()) ¦ logging.debug() ¦ LOGGER.log(v, 'text')
        LOGGER.info(f'{j}', stacklevel=2), LOGGER.isEnabledFor(logging.DEBUG) ¦ logging.log(logging.DEBUG, xs)
        import math as m; from operator import add; add(m.gcd(i, j), 1) ¦ from math import nothing
        list(iter_runs(xs)) ¦ a = iter_runs(xs); xs.append(7); list(a) ¦ list(iter_both(z, ys))
        [len(a) for a in iter_growing(xs)] ¦ next(iter_both(xs, v), None)
    """,
    "handlers": """
        try: a = v[j]
        ... except KeyError: a = 'key'
        ... except LookupError: a = 'index'
        ... else: a = [a]
        ... a
        try: d[j] += xs.pop()
        ... except (ValueError, KeyError): d[j] = 1
        try: del d[xs.pop()]
        ... except KeyError: xs.append(7)
        try: rows[j].append(1); rows[1].pop()
        ... except IndexError: rows.append([])
        try: a = Counter(d)[j], self.scores[j]
        ... except KeyError: a = 9
        ... a
        try: a = self.scores[j]
        ... except KeyError: a = 9
        ... a
        try: a = defaultdict(int, d)[j]
        ... except KeyError: a = 9
        ... a
        try: a = d[j]
        ... except KeyError as error: a = error.args
        ... a
        try: require(b)
        ... except BaseException: xs.append(1)
        try: require(b)
        ... except Exception: xs.append(1)
        try: xs.append(2); require(xs[1:])
        ... finally: xs.clear(); choose(ys)
        try:
        ...     if j: require(b)
        ... finally: xs.append(choose(ys))
        try: require(b)
        ... finally: a = 1
        with contextlib.suppress(KeyError, IndexError): del xs[j]; xs.append(7)
        with contextlib.suppress(BaseException): require(b)
        a = 0
        ... with contextlib.suppress(KeyError):
        ...     try: del d[j]
        ...     finally: a = 1
        ... a
        def find():
        ...     try:
        ...         for x in ys:
        ...             try:
        ...                 if x == 0: break
        ...                 if x == 5: return len(xs)
        ...             finally: xs.append(x)
        ...         else: return -1
        ...     finally: xs.append(9)
        ... find()
        for x in ys:
        ...     try:
        ...         for y in xs[:]:
        ...             if y == x: break
        ...         else: continue
        ...     finally: xs.append(x)
        def replace_result():
        ...     try: return 1
        ...     finally: return 2
        ... replace_result()
    """,
    "effects": """
        min((x // 8 for x in {1, 2, 8}), key=lambda x: 0) ¦ max([x // 8 for x in {1, 2, 8}], key=lambda x: 0)
        max(x == 8 or 1 for x in {1, 2, 8}) ¦ sorted((x // 8 for x in {1, 2, 8}), key=lambda x: 0)
        mix(*xs, d=xs.pop()) ¦ a = [[1], [1, 5], [0]]; max(x for x in a if x != [0] or not a[0].append(9))
        a = [[max([], default=lambda: x) for x in [k]] for k in ys]; [c[0]() for c in a]
        [list(a) for a in [(x + y for y in ys) for x in xs]]
        [list(a) for a in [map(lambda y: x + y, ys) for x in xs]]
        a = (self.cells[0].term for _ in ys); self.cells[0].term = 2; list(a)
        a = Box(); c = (a.count for _ in ys); a.count = 2; list(c)
        a = chain.from_iterable(rows); rows[0].append(9); list(a)
        a = enumerate(d.items()); d[1] = 9; list(a)
        a = zip(iter(xs), ys); xs.append(9); list(a) ¦ a = iter(s); s.add(9); s.discard(9); sorted(a)
        len([self.grid[0].append(x) for x in {0, 8, 1}]) ¦ any(self.nested[0].append(x) for x in {1, 8})
        sum(self.nested[1].put(x) for x in {1, 8}) ¦ all(self.cells[0].journal.append(x) for x in {1, 8})
        {self.cells[0].advance() * x for x in {1, 8}} ¦ any(self.queues[Color.RED].append(x) for x in {1, 8})
        any(self.members.discard(x) or x for x in {3, 8}) ¦ any(choose((x, 0)) for x in {1, 8})
        any(require(x == 8) or True for x in {1, 8}) ¦ next((x for x in z if x > 0), None)
        next((y for x in ys for y in {1, 8} if y > x), None) ¦ self.ordered.update({x: 0 for x in {1, 8}})
        a = [1]; self.cells[0].journal = a; a.append(2); len(self.cells[0].journal)
        a = {1}; self.members = a; a.add(8); len(self.members) ¦ self.members = {1, 8}; list(self.members)
        self.members.add(1); list(self.members) ¦ self.members -= {3}; list(self.members) ¦ self.members.pop()
        self.members |= {9, 1}; next(iter(self.members)) ¦ self.members.clear(); self.members |= s
        list(self.members.copy()) ¦ list(copy(self.members)) ¦ list(deepcopy(self.members))
        list(self.members | set()) ¦ list(self.limits) ¦ list(frozenset(self.members))
        isinstance(self.cells, list), isinstance(self.members, set)
        a = self.cells[:]; a.pop(); len(a) ¦ a = self.cells + []; a.pop(); len(a) ¦ self.limits.copy().add(1)
        a = self.cells[0].peers; a.clear(); len(self.cells[0].peers)
        a = self.scores.copy(); a[1] = 2; len(a)
        a = self.all(Cell); a.clear(); len(self.all(Cell)) ¦ self.cells[0].peers == self.cells[1:]
        self.nested[0].append(i) ¦ self.nested[1].put(i) ¦ self.grid[1] += ys ¦ self.grid.reverse()
    """,
    "counters": """
        c = Counter(xs); c.update(d); dict(c) ¦ c = Counter(d); c.subtract(xs); dict(c)
        c = Counter(d); c.subtract(e); dict(c) ¦ c = Counter(); c.update(e); dict(c)
        c = Counter(xs); c.update(c); dict(c) ¦ c = Counter(xs); c.subtract(c); dict(c)
        c = Counter([1]); c.update(v); dict(c) ¦ c = Counter([1]); c.subtract(v); dict(c)
        c = Counter(); c.update(s); dict(c) ¦ c = Counter(d); c.update(c.values()); dict(c)
        c = Counter(d); c.update(iter(c)); dict(c)
        c = Counter(xs); c.update(COUNTS); c.update(ORDERED); c.subtract(DEFAULTS); dict(c)
        c = Counter(xs); c.update(d, a=1); dict(c) ¦ c = Counter(); c.update(self.scores); dict(c)
        dict(Counter(ORDERED)) ¦ Counter(d).total() ¦ Counter(e).total() ¦ Counter({0: edge, 1: j}).total()
        Counter({0: v}).total() ¦ list(Counter(d).elements()) ¦ list(Counter(e).elements())
        list(Counter(s).elements()) ¦ c = Counter(xs); a = c.elements(); c[1] += 1; list(a)
        a = Counter(xs).elements(); list(a), list(a)
        c = Counter(d); a = c.copy(); a[7] += 1; dict(a), dict(c), type(a) is Counter
        c = Counter(d); c[1] += 1; dict(c) ¦ dict(Counter(d) + Counter(xs)) ¦ dict(Counter(xs) + Counter(d))
        dict(Counter(d) - Counter(xs)) ¦ dict(Counter(e) + COUNTS) ¦ dict(Counter(xs) - Counter(d))
        dict(Counter(d) - Counter(e)) ¦ dict(Counter({0: edge}) + Counter({0: j}))
        dict(Counter({0: edge}) - Counter({0: j})) ¦ dict(Counter({1: v}) + Counter([1]))
        (Counter(xs) + Counter())[9] ¦ c = a = Counter(d); c += Counter(xs); dict(a)
        c = a = Counter(xs); c -= Counter(d); dict(a) ¦ dict(Counter(xs) + d)
        c = Counter(d); c += c; dict(c) ¦ c = Counter(d); c -= c; dict(c) ¦ c = Counter(xs); c += d; dict(c)
        dict(d + Counter(xs)) ¦ c = Counter(d); a = c.keys(); c -= Counter(xs); list(a) ¦ d.total()
        d.subtract(xs) ¦ d.elements() ¦ c = Counter(xs); a = iter(c); c -= Counter(ys); list(a)
        list(Counter({x: 1 for x in s})) ¦ list(Counter(s) + Counter(z)) ¦ list(Counter(s).copy())
        c = COUNTS; c = c + Counter(xs); dict(c), dict(COUNTS) ¦ self.counts += Counter(xs)
        self.counts -= Counter(xs) ¦ self.counts.subtract(ys)
        self.counts.update(x for x in xs if self.counts[x] < 2); self.counts.total()
        c = Counter(xs)
        ... for x in c: c += Counter(ys)
        ... dict(c)
    """,
    "additions": """
        s.update(x + 1 for x in xs if x not in s) ¦ s.update(len(s) for x in xs) ¦ s.update(x + 1 for x in s)
        s.update(x for x in s) ¦ s.update(x + len(s) for x in z) ¦ s.update([x] for x in xs)
        s.update(6 // x for x in xs) ¦ s.update(x for x in z if x - 1 not in s) ¦ z.update(x for x in xs)
        xs.extend(y for y in ys if y not in xs) ¦ xs.extend(len(xs) for y in ys) ¦ xs.extend(x for x in s)
        xs.extend(x + 1 for x in xs if len(xs) < 7) ¦ xs.extend(6 // y for y in ys) ¦ t.extend(x for x in xs)
        xs.extend(take(xs, 0) for y in ys) ¦ xs.extend(x for y in ys for x in s) ¦ q.extend(x for x in z)
        q.extend(sum(q) for y in ys) ¦ q.extend(x for x in q) ¦ q.extend(x for x in q if x > 5)
        a = deque(xs, maxlen=2); a.extend(y for y in ys); list(a) ¦ self.recent.extend(y for y in ys)
        c = Counter(xs); c.update(y for y in ys if c[y] < 2); dict(c)
        c = Counter(xs); c.update(x for x in c); dict(c)
        c = Counter(xs); c.update(x + 1 for x in c); dict(c) ¦ c = Counter(); c.update(x for x in s); dict(c)
        c = Counter(e); c.update(len(c) for y in ys); dict(c) ¦ d.update((y, len(d)) for y in ys)
        self.members.update(x + 1 for x in xs if x not in self.members) ¦ STEPS.extend(x for x in ())
        self.grid[1].extend(x for x in self.members) ¦ self.colors.update(x for x in Color if not self.colors)
        a = (x for x in xs); xs.extend(y for y in ys); list(a) ¦ xs.extend(choose([y, 7]) for y in ys)
    """,
    "attributes": """
        hasattr(v, 'x'), hasattr(v, 'major'), hasattr(v, 'items'), hasattr(v, 'missing') ¦ hasattr(v, 'flip')
        getattr(Point(i), 'z', j), getattr(Point(i), 'y', j), getattr(Point(i), 'total', j)
        getattr(HighRank(i), 'is_first', j), getattr(Box(i), 'size', j), getattr(Box(i), 'major', j)
        hasattr(Point(i), 'count'), hasattr(Rank(i), 'count') ¦ hasattr(Rank(i), 'mro') ¦ hasattr(Rank, 'x')
        hasattr(Point(i), '_fields'), hasattr(Rank(i), '_fields') ¦ getattr(Named(), 'third', j)
        getattr(Scaled(i), 'factor', j) ¦ a = Box(); a.extra = i; getattr(a, 'extra', 9)
        getattr(Ping(value=j), 'value', 9), getattr(Ping(value=j), 'volume', 9)
        hasattr(LoudPing(value=j), 'value'), hasattr(Pong(entries=xs), 'entries') ¦ getattr(Rank(i), text, 9)
        getattr(self.cells[0], 'number', 9), getattr(self.cells[0], 'term', 9), hasattr(self.cells[0], 'x')
        getattr(Doubled(i), 'double', 9) ¦ getattr(Doubled(i), 'broken', 9) ¦ hasattr(Doubled(i), 'broken')
        getattr(Lenient(i), 'anything', 9) ¦ getattr(Intercepting(i), 'alias', 9) ¦ hasattr(Rank(i), i)
        hasattr(Ping(value=j), 'src')
    """,
    "generators": """
        k = i; a = sum(x * k for x in xs); k = j; a, all(x > k for x in xs), any(x == k for x in xs)
        k = i; a = list((x + k for y in ys) for x in xs); k = j; [list(one) for one in a]
        k = i; a = max((x + k for x in xs), default=(k := j)); a ¦ k = i; sum((k for x in xs), start=(k := j))
        k = i; sorted((x * k for x in xs), reverse=(k := j) > 0) ¦ k = 0; sum((k := k + x) for x in xs), k
        k = i; a = (x + k for x in xs); k = j; sum(y for y in a) ¦ [f() for f in list(lambda: x for x in xs)]
        list(iter_above(xs, j)) ¦ list(iter_above(s, j)) ¦ sum(iter_above(d, j)) ¦ list(iter_above(v, 0))
        a = iter_above(xs, j); xs.append(5); list(a) ¦ a = iter_above(xs, j); next(a, None), list(a), list(a)
        a = iter_above(v, 0); 1 ¦ list(iter_sums(xs, ys)) ¦ any(iter_quotients(xs)) ¦ list(iter_quotients(xs))
        a = Box(0, xs); c = iter_items(a); a.items = ys; list(c) ¦ list(iter_items(Box(0, xs)))
        list(iter_last_row(rows)) ¦ a = iter_last_row(rows); len(rows)
        a = iter_last_row(rows); k = len(rows); k, list(a) ¦ a = iter_chosen(rows); 1
        a = iter(xs); c = iter_above(a, 0); next(a, None), list(c) ¦ xs.extend(iter_above(ys, len(xs)))
    """,
    "lookalikes": """
        Vector(i) + Vector(1) ¦ bool(Vector(i)) ¦ sum([Vector(i)], Vector(1)) ¦ Tally(i).count, Tally(i).index
        Clamped(i) ¦ Clamped(1)._replace(count=i) ¦ Backwards(i) < Backwards(1) ¦ bool(Backwards(i))
        sorted([Backwards(i), Backwards(1)]) ¦ Handle(i) == Handle(i) ¦ Handle(i) in [Handle(i)] ¦ Named(i)
        Named(second=i), replace(Named(), first=i) ¦ Absolute(i) ¦ replace(Absolute(1), number=i) ¦ Scaled(i)
        Scaled(i, 3) ¦ Capped(i) ¦ a = Capped(0); a.number = i; a ¦ Swapped(i, 9) ¦ Parity(i) == Parity(1)
        Parity(i) in {Parity(1)} ¦ bool(Switch.OFF) ¦ Switch.OFF or 5 ¦ Switch.OFF < Switch.ON
        sorted(Switch)
        Switch.OFF <= Switch.ON ¦ Access.READ | Access.WRITE ¦ bool(Access.NONE) ¦ Access.READ in Access(3)
        list(Access(3)) ¦ ~Access.READ ¦ bool(self.idle[0]) ¦ self.idle[0] < self.idle[1]
        min(self.idle).name ¦ self.idle[0] < self.cells[0] ¦ bool(NOTHING) ¦ bool(MISSING), bool(Color)
        deepcopy(MISSING) is MISSING ¦ d.get(j, MISSING) is MISSING ¦ increment(i) ¦ FUNCTIONS[b](i)
        1.0 <= NAN ¦ NAN >= 0.5 ¦ Level.LOW >= NAN ¦ 1 <= NAN ¦ max(1.0, NAN), max(NAN, 1.0) == 1.0
        0.5 <= float('nan') ¦ float('inf') - float('inf') <= 0.5 ¦ float('inf') > i ¦ 1j <= 1j ¦ 1j == 1j
        str(0.0), str(-0.0), str(0), str(False) ¦ str(Decimal('1.0')), str(Decimal('1.00'))
        (1, 2), (True, 2), (1.0, 2) ¦ b'a' == 'a', b'ab'[0], b'a' < b'b' ¦ ... is None ¦ '\\ud800' < '\\ue000'
        '\\uffff' < '\\U00010000' ¦ '-'.join({'b': 0, 'a': 0}) ¦ '%s' % {2: 0, 1: 0} ¦ str([s, d])
        a = RECENT.copy(); a.append(i); list(a) ¦ list(RECENT + RECENT) ¦ COUNTS[i] ¦ COUNTS | COUNTS
        DEFAULTS.copy()[i] ¦ ORDERED == OrderedDict({1: 0, 2: 0}) ¦ list(ORDERED) ¦ Counter(xs)[j]
        self.recent.append(i); list(self.recent) ¦ self.recent += ys; len(self.recent) ¦ self.counts[j]
        self.counts[j] += 1 ¦ self.counts.update(ys) ¦ self.defaults[j].append(1) ¦ self.ordered[j] = 1
    """,
    "patterns": """
        match v:
        ...     case True: a = 'true'
        ...     case None: a = 'none'
        ...     case 1 | 'a': a = 'literal'
        ...     case Color.GREEN | Level.NONE: a = 'member'
        ...     case _: a = 'other'
        ... a
        match v:
        ...     case []: a = 'empty'
        ...     case [x, y]: a = x, y
        ...     case [*x]: a = x
        ...     case x: a = 'other'
        ... a
        match v:
        ...     case {1: x, **y}: a = x, y
        ...     case {}: a = 'mapping'
        ... a
        match v:
        ...     case Span(x, y=2): a = x, 'span'
        ...     case HighRank(x): a = x, 'subclass'
        ...     case Point(y=x): a = x, 'point'
        ...     case Rank(_, x): a = x, 'rank'
        ...     case Box(x, []): a = x, 'box'
        ...     case bool() | str() | tuple(): a = 'built-in'
        ...     case int() | set() as x: a = x, 'class'
        ...     case _: a = None
        ... a
        match xs:
        ...     case [2, *a, x] if x > 0: a.append(x)
        ...     case [x, *a]: a.insert(1, x)
        ...     case _: a = None
        ... a
        match t:
        ...     case (i, *_) if i > 1: pass
        match r:
        ...     case [*_, x, y]: a = x, y
        ...     case _: a = None
        ... a
        match i, j:
        ...     case (0, _) | (True, _) | (_, False): a = 0
        ...     case (-1, x): a = x
        ...     case (x, y) if x == y: a = 'equal'
        ... a
        match i, j:
        ...     case (-1, a) | (a, -1): pass
        ... a
        match v:
        ...     case int(a): pass
        ... a
        match Interval(i, 1):
        ...     case Interval(1, x, width=y): a = x, y
        ...     case Interval(x, y, k): a = k
        ... a
    """,
}

RULES = """
    self.out = each(0) ¦ self.counts = each(0) ¦ self.scores = each(each(0)) ¦ self.scores = each(cell)
    self.members.add(True) ¦ self.members = {False, 5} ¦ self.counts[True] = 1 ¦ self.counts = {False: 0}
    self.colors.add(1) ¦ self.colors.discard(1) ¦ self.scores[1] = 0 ¦ del self.scores[cell]
    self.scores.pop(cell) ¦ self.scores.clear() ¦ self.scores = {cell: 1} ¦ self.queues[Color.RED] = (1,)
    self.items = (1,) ¦ self.items = None ¦ self.members = frozenset({2}) ¦ self.counts = [(1, 2)]
    self.members.add((1, 2)) ¦ self.counts[0] = [] ¦ self.items.append([]) ¦ self.out = iter(self.items)
    self.out = self.counts.keys() ¦ self.out = range(2) ¦ self.out = lambda: 1 ¦ self.out = self
    self.out = copy(cell) ¦ self.out = ODD, EVEN, GRID ¦ self.out = []; self.out.append(self.out)
    self.cells.pop() ¦ self.cells = [] ¦ cell.number += 1 ¦ self.other = 1 ¦ cell.peers.clear()
    self.all(Cell).reverse() ¦ self.out = choose('ab') ¦ require(x for x in self.items) ¦ require(cell.weigh)
    cell.send(cell, Ping(value=1)) ¦ cell.send(cell, 1) ¦ return 1 ¦ self.out = self.items[len(self.items)]
    self.out = self.items; self.items.append(2) ¦ cell.journal = self.items; self.items.append(2)
    a = []; self.queues[Color.RED] = a; self.queues[Color.BLUE] = a; self.items.append(len(a))
    self.out = self.out or [[]] * 2; self.out[0].append(1)
    self.out = self.out or Box(0, self.items); self.out.put(1)
    self.queues[Color.RED].append(1); self.queues[Color.BLUE] = self.queues[Color.RED]
    self.counts[-len(self.counts)] = 0; self.out = list(self.counts)
    self.counts[0] = self.counts.pop(0); self.out = next(iter(self.counts))
    self.out = type(self.members) is set ¦ self.out = type(self.cells) is list, type(self.scores) is dict
    self.members = {1}; self.out = len(self.members), type(self.members) is set
    self.out = list(self.counts); self.counts = {x: 0 for x in {1, 0}}
    for x in self.members: self.members.add(x + 1)
    for x in self.members: self.members.discard(x)
    for x in self.counts: self.counts[x + 5] = 0
"""
"""Steps that the notation may refuse, or that make the search start again. Each needs a model of its own."""
