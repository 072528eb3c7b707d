"""Templates of expressions, by the type of their result. writer.py explains the notation."""

LITERALS = {
    "int": "0 ¦ 1 ¦ 2 ¦ 3 ¦ -1 ¦ -2 ¦ 5 ¦ -7 ¦ 8 ¦ LIMIT ¦ self.size ¦ self.WIDTH",
    "small": "0 ¦ 1 ¦ 2 ¦ 3 ¦ 4 ¦ -1 ¦ -2",
    "index": "None ¦ `small` ¦ `small` ¦ 9 ¦ -9",
    "step": "None ¦ 1 ¦ 2 ¦ -1 ¦ -2 ¦ 3",
    "bool": "True ¦ False",
    "str": "'' ¦ 'a' ¦ 'b' ¦ 'ab' ¦ 'B' ¦ 'a b' ¦ '10' ¦ '9' ¦ 'é'",
    "optional": "None ¦ `int`",
    "real": "0.5 ¦ -1.5 ¦ 2.0 ¦ Fraction(1, 3) ¦ Fraction(-4, 2) ¦ 2**40 ¦ -(2**70)",
    "Color": "Color.RED ¦ Color.GREEN ¦ Color.BLUE ¦ Color.CRIMSON",
    "Level": "Level.NONE ¦ Level.LOW ¦ Level.HIGH",
    "Point": "Point(`int`, `int`) ¦ Point(`int`) ¦ ORIGIN",
    "Rank": "Rank(`int`, `int`) ¦ Rank(`int`)",
    "Box": "Box() ¦ Box(`int`, `list[int]`)",
    "Cell": "self.first ¦ self.cells[1] ¦ self.cells[-1]",
    "pair[T,U]": "(`T`, `U`)",
    "tuple[T]": "() ¦ (`T`,) ¦ (`T`, `T`) ¦ (`T`, `T`, `T`)",
    "list[T]": "[] ¦ [`T`] ¦ [`T`, `T`] ¦ [`T`, `T`, `T`] ¦ [`T`, `T`, `T`, `T`]",
    "deque[T]": "deque() ¦ deque([`T`, `T`]) ¦ deque((`T`, `T`, `T`))",
    "set[H]": "set() ¦ {`H`} ¦ {`H`, `H`} ¦ {`H`, `H`, `H`}",
    "frozenset[H]": "frozenset() ¦ frozenset([`H`]) ¦ frozenset({`H`, `H`, `H`})",
    "dict[H,T]": "{} ¦ {`H`: `T`} ¦ {`H`: `T`, `H`: `T`} ¦ {`H`: `T`, `H`: `T`, `H`: `T`}",
    "seq[T]": "`list[T]` ¦ `list[T]` ¦ `tuple[T]`",
    "map[H,T]": "`dict[H,T]`",
    "anyset[H]": "`set[H]` ¦ `frozenset[H]`",
    "iter[T]": "`seq[T]` ¦ `seq[T]` ¦ `deque[T]`",
    "bag[T]": "`iter[T]`",
    "bag[H]": "`anyset[H]`",
    "once[T]": "iter(`iter[T]`)",
    "fn[T,U]": "lambda $x: `U; $x:T`",
}
"""The leaves of an expression, besides names. Their holes have simpler types, so the recursion ends."""

OPERATIONS = {
    "T": """
        `T` if `bool` else `T` ¦ `T` if `U` else `T` ¦ `T` or `T` ¦ `T` and `T` ¦ `T` and `T` or `T`
        pick(`seq[T]`, `small`, `T`) ¦ pick(`deque[T]`, default=`T`, index=`small`) ¦ [*`iter[T]`, `T`][0]
        (`T`, *`iter[T]`)[-1] ¦ `pair[T,U]`[0] ¦ `pair[U,T]`[-1] ¦ (`T`, `T`)[`bool`]
        `map[H,T]`.get(`H`, `T`) ¦ next(`once[T]`, `T`) ¦ `fn[U,T]`(`U`) ¦ copy([`T`])[0]
        next(($x for $x in `iter[T]` if `bool; $x:T`), `T`) ¦ find(`iter[T]`, `fn[T,bool]`, `T`)
        min(`iter[T]`, key=`fn[T,K]`, default=`T`) ¦ max(`iter[T]`, default=`T`, key=`fn[T,bool]`)
        min(`T`, `T`, key=`fn[T,bool]`) ¦ max(`T`, `T`, `T`, key=`fn[T,K]`)
        (lambda $x, $y=0: `T; $x:U` if $y else `T`)(`U`) ¦ ? (lambda $x=`T`: $x)()
        ? `seq[T]`[`small`] ¦ ? `deque[T]`[`small`] ¦ ? `map[H,T]`[`H`] ¦ ? next(`once[T]`)
    """,
    "K": """
        min(`K`, `K`) ¦ max(`K`, `K`, `K`) ¦ min(`bag[K]`, default=`K`) ¦ max(`bag[K]`, default=`K`)
        max([`K`, *`bag[K]`]) ¦ min(`bag[K]`, key=`fn[K,int]`, default=`K`)
        ? min(`bag[K]`) ¦ ? next(iter(`anyset[K]`))
    """,
    "int": """
        `int` + `int` ¦ `int` - `int` ¦ `int` * `int` ¦ `int` // (`int` or 2) ¦ `int` % (`int` or -3)
        `small` ** (`int` % 4) ¦ `int` << `int` % 5 ¦ `int` >> `int` % 40 ¦ `int` & `int` ¦ `int` | `int`
        `int` ^ `int` ¦ ~(`int` + 0) ¦ -`int` ¦ +`int` ¦ abs(`int`) ¦ int(`bool`) ¦ `bool` + `bool` ¦ `bool`
        `Level` + `int` ¦ int(`Level`) ¦ `Level`.value ¦ `Color`.value ¦ ? int(`real`) ¦ `optional` or `int`
        len(`seq[T]`) ¦ len(`anyset[H]`) ¦ len(`map[H,T]`) ¦ len(`deque[T]`) ¦ len(`str`)
        sum(`bag[int]`) ¦ sum(`bag[bool]`, `int`) ¦ sum(`int; $x:H` for $x in `bag[H]`)
        `seq[T]`.count(`T`) ¦ `deque[T]`.count(`T`) ¦ (lambda $x: [*`iter[T]`, $x].index($x))(`T`)
        `Point`.x ¦ `Point`[1] ¦ `Point`.total ¦ `Rank`.major ¦ getattr(`Rank`, 'minor')
        getattr(`Point`, 'z', `int`) ¦ Rank.weigh(`int`) ¦ `Rank`.weigh(minor=`int`, major=`int`)
        getattr(`Rank`, 'minor', `int`) ¦ Counter(`bag[H]`).total() ¦ sum(iter_above(`bag[int]`, `int`))
        (Counter(`iter[H]`) - Counter(`iter[H]`))[`H`] ¦ sum(Counter(`iter[int]`).elements())
        (Counter(`iter[H]`) + Counter(`iter[H]`)).total() ¦ sum(iter_sums(`seq[int]`, `seq[int]`))
        `Box`.count ¦ `Box`.size ¦ Interval(`int`, `int`).width ¦ Interval(high=`int`, low=`int`).low
        `Cell`.term ¦ `Cell`.number ¦ `Cell`.weigh() ¦ `Cell`.weigh(extra=`int`) ¦ `Cell`.FACTOR
        mix(`int`) ¦ mix(`int`, d=`int`, c=`int`) ¦ mix(`int`, *`iter[int]`) ¦ mix(*`Point`, `int`, `int`)
        gcd(`int`, `int`) ¦ self.scale(`int`) ¦ self.count_items() ¦ self.load ¦ self.scores[`Cell`]
        PRIMES[`int` % 4] ¦ `str`.count('a') ¦ `str`.find(`str`) ¦ ? `seq[T]`.index(`T`)
        ? `int` // `int` ¦ ? `int` % `int` ¦ ? `int` << `small` ¦ ? `int` * 2**29 ¦ ? `int` + 2147483646
    """,
    "small": "`int` % 7 - 2 ¦ `int` % 3",
    "index": "`small` ¦ `optional`",
    "step": "`small` or None",
    "bool": """
        `T` == `T` ¦ `T` != `T` ¦ `T` == `U` ¦ `K` < `K` ¦ `K` <= `K` ¦ `K` > `K` ¦ `K` >= `K`
        `K` < `K` <= `K` ¦ `int` >= `int` != `int` > `int` ¦ `K` == `K` in `bag[K]`
        `list[K]` < `list[K]` ¦ `tuple[K]` >= `tuple[K]` ¦ `Point` == `pair[int,int]`
        `Point` < `tuple[int]` ¦ `Level` == `int` ¦ `real` < `int` ¦ `real` == `int` ¦ `seq[T]` == `seq[T]`
        not `T` ¦ bool(`T`) ¦ `bool` & `bool` ¦ `bool` | `bool` ¦ `bool` ^ `bool`
        `T` in `iter[T]` ¦ `H` not in `bag[H]` ¦ `H` in `map[H,T]` ¦ `str` in `str`
        `pair[H,T]` in `map[H,T]`.items() ¦ `map[H,T]` == `map[H,T]`
        `anyset[H]` == `anyset[H]` ¦ `anyset[H]` <= `anyset[H]` ¦ `anyset[H]` < `anyset[H]`
        `anyset[H]` >= `anyset[H]` ¦ `anyset[H]` > `anyset[H]` ¦ `map[H,T]`.keys() <= `anyset[H]`
        `anyset[H]`.issubset(`bag[H]`) ¦ `anyset[H]`.issuperset(`bag[H]`) ¦ `anyset[H]`.isdisjoint(`bag[H]`)
        any(`bag[T]`) ¦ all(`bag[T]`) ¦ any(`bool; $x:H` for $x in `bag[H]`)
        all(`bool; $x:T, $y:U` for $x in `bag[T]` for $y in `bag[U]`)
        [`optional`][0] is None ¦ `Color` is `Color` ¦ `Cell` is not `Cell` ¦ `Color`.is_warm()
        isinstance(`T`, int) ¦ isinstance(`T`, (tuple, str, Rank)) ¦ isinstance(`T`, list | set | None)
        type(`H`) is type(`H`) ¦ type(`int`) is bool ¦ `Rank`.is_first ¦ `Cell`.is_fresh ¦ `Cell`.up
        Interval(`int`, `int`) < Interval(`int`, `int`) ¦ ? Tagged(`int`, `str`) == Tagged(`int`, `str`)
        hasattr(`Point`, 'major') ¦ hasattr(`Rank`, 'major') ¦ hasattr(`Box`, 'size')
        self.is_majority(`set[Cell]`, Cell) ¦ `str`.startswith(`str`) ¦ `str` == Word.A
    """,
    "str": """
        `str` + `str` ¦ `str` * `small` ¦ `str`[`index`:`index`:`step`] ¦ `str`.upper() ¦ str(`int`)
        label(`int`, `str`) ¦ label(`optional`, `bool`) ¦ '-'.join(`iter[str]`) ¦ `Color`.name
        `Cell`.name ¦ `str`.replace('a', `str`) ¦ Word.B.value ¦ NAMES.get(`int`, `str`)
    """,
    "optional": "`map[H,int]`.get(`H`) ¦ next(`once[int]`, None) ¦ max(`bag[int]`, default=None)",
    "real": "`int` / 4 ¦ `real` + `int` ¦ `real` * `small` ¦ Fraction(`int` + 0, 3) ¦ -`real` ¦ `real` // 2",
    "Color": "Color(`int` % 3) ¦ list(Color)[`int` % 3] ¦ Color['BLUE']",
    "Level": "Level(`int` % 3) ¦ ? Level(`int`)",
    "Point": """
        `Point`._replace(y=`int`) ¦ `Point`.flip() ¦ Point(y=`int`, x=`int`) ¦ Point(*`pair[int,int]`)
    """,
    "Rank": "replace(`Rank`, minor=`int`) ¦ `Rank`.promote() ¦ `Rank`.promote(by=`int`) ¦ Rank.of(`int`)",
    "Box": "copy(`Box`) ¦ deepcopy(`Box`) ¦ replace(`Box`, count=`int`) ¦ Box(items=`list[int]`)",
    "Cell": "self.cells[`int` % len(self.cells)] ¦ `Cell`.peers[0] ¦ self.leader or `Cell`",
    "pair[int,int]": "`Point` ¦ Span(`int`, `int`) ¦ tuple(`Point`)",
    "tuple[T]": """
        tuple(`iter[T]`) ¦ `tuple[T]` + `tuple[T]` ¦ `tuple[T]` * `small` ¦ (*`iter[T]`, `T`, *`iter[T]`)
        `tuple[T]`[`index`:`index`] ¦ `tuple[T]`[`index`:`index`:`step`] ¦ gather(`T`, *`iter[T]`)
    """,
    "tuple[int]": "`Point` ¦ `Point`[`index`:] ¦ `Point` + `tuple[int]` ¦ PRIMES",
    "list[T]": """
        list(`iter[T]`) ¦ `list[T]` + `list[T]` ¦ `list[T]` * `small` ¦ `small` * [`T`] ¦ [`T`, *`iter[T]`]
        `list[T]`[`index`:`index`] ¦ `list[T]`[`index`:`index`:`step`] ¦ `list[T]`[:] ¦ `list[T]`.copy()
        copy(`list[T]`) ¦ [`T; $x:U` for $x in `iter[U]`] ¦ [$x for $x in `iter[T]` if `U; $x:T`]
        [`T; $x:U, $y:H` for $x in `iter[U]` if `bool; $x:U` for $y in `iter[H]; $x:U`]
        [`T; $x:U, $y:H` for $x, $y in `iter[pair[U,H]]`] ¦ sum(`iter[list[T]]`, [])
        sorted(`iter[T]`, key=`fn[T,K]`) ¦ sorted(`iter[T]`, key=`fn[T,bool]`, reverse=`bool`)
    """,
    "list[K]": """
        sorted(`bag[K]`) ¦ sorted(`bag[K]`, reverse=`bool`) ¦ sorted(`bag[K]`, key=`fn[K,int]`)
        list(`bag[K]`)
    """,
    "list[int]": """
        `Box`.items ¦ `Cell`.journal ¦ self.queues[`Color`] ¦ pick(self.rows, `small`, [])
        deepcopy(`list[list[int]]` or [[]])[-1] ¦ self.get_items()
    """,
    "list[str]": "`str`.split() ¦ list(`str`)",
    "deque[T]": "deque(`iter[T]`) ¦ `deque[T]`.copy() ¦ copy(`deque[T]`) ¦ `deque[T]` + `deque[T]`",
    "set[H]": """
        set(`bag[H]`) ¦ {`H; $x:T` for $x in `bag[T]`} ¦ {$x for $x in `bag[H]` if `bool; $x:H`}
        {*`bag[H]`, `H`} ¦ `set[H]` | `anyset[H]` ¦ `set[H]` & `anyset[H]` ¦ `set[H]` - `anyset[H]`
        `set[H]` ^ `anyset[H]` ¦ `set[H]`.union(`bag[H]`, `bag[H]`) ¦ `set[H]`.intersection(`bag[H]`)
        `set[H]`.difference(`bag[H]`) ¦ `set[H]`.symmetric_difference(`bag[H]`) ¦ `set[H]`.copy()
        `map[H,T]`.keys() & `anyset[H]` ¦ `map[H,T]`.keys() - `anyset[H]` ¦ set().union(*`iter[set[H]]`)
    """,
    "set[Cell]": "`Cell`.heard ¦ self.votes[`Color`]",
    "frozenset[H]": """
        frozenset(`bag[H]`) ¦ `frozenset[H]` | `anyset[H]` ¦ `frozenset[H]` & `anyset[H]`
        `frozenset[H]` - `anyset[H]` ¦ `frozenset[H]` ^ `anyset[H]` ¦ `frozenset[H]`.union(`bag[H]`)
    """,
    "dict[H,T]": """
        dict(`map[H,T]`) ¦ dict(`iter[pair[H,T]]`) ¦ `dict[H,T]` | `dict[H,T]` ¦ `dict[H,T]`.copy()
        {**`map[H,T]`, `H`: `T`} ¦ {`H`: `T`, **`map[H,T]`} ¦ dict.fromkeys(`iter[H]`, `T`)
        {`H; $x:U`: `T; $x:U` for $x in `iter[U]`} ¦ copy(`dict[H,T]`)
        {$x: $y for $x, $y in `map[H,T]`.items() if `bool; $x:H, $y:T`}
    """,
    "seq[T]": "`list[T]` ¦ `tuple[T]`",
    "seq[int]": """
        range(`small`) ¦ range(`small`, `small`) ¦ range(`small`, `small`, `step` or 1) ¦ STEPS
        ? range(5)[`index`:`index`:`step`] ¦ GRID[`int` % 3] ¦ self.weights
    """,
    "seq[Cell]": "self.cells ¦ self.all(Cell) ¦ `Cell`.peers",
    "map[H,T]": "`dict[H,T]`",
    "map[int,str]": "NAMES",
    "anyset[H]": "`set[H]` ¦ `frozenset[H]`",
    "anyset[int]": "ODD ¦ EVEN",
    "iter[T]": "`seq[T]` ¦ `seq[T]` ¦ `deque[T]` ¦ `once[T]` ¦ `once[T]` ¦ `map[H,T]`.values()",
    "iter[H]": "`map[H,T]` ¦ `map[H,T]`.keys()",
    "iter[int]": "self.members",
    "iter[Cell]": "`Cell`.heard",
    "iter[Color]": "Color ¦ self.colors",
    "iter[pair[H,T]]": "`map[H,T]`.items()",
    "iter[pair[Cell,Cell]]": "self.pairs(Cell)",
    "bag[T]": "`iter[T]`",
    "bag[H]": "`anyset[H]` ¦ (`H; $x:K` for $x in `anyset[K]`)",
    "once[T]": """
        iter(`iter[T]`) ¦ reversed(`seq[T]`) ¦ reversed(`deque[T]`) ¦ (`T; $x:U` for $x in `iter[U]`)
        ($x for $x in `iter[T]` if `bool; $x:T`) ¦ ($y for $x in `iter[list[T]]` for $y in $x)
        map(`fn[U,T]`, `iter[U]`) ¦ map(lambda $x, $y: `T; $x:U, $y:H`, `iter[U]`, `iter[H]`)
        filter(`fn[T,U]`, `iter[T]`) ¦ filter(None, `iter[T]`) ¦ chain(`iter[T]`, `iter[T]`)
        chain.from_iterable(`iter[list[T]]`) ¦ reversed(`dict[H,T]`.values())
    """,
    "once[pair[T,U]]": """
        zip(`iter[T]`, `iter[U]`) ¦ product(`seq[T]`[:3], `iter[U]`)
        ? zip(`iter[T]`, `iter[U]`, strict=True)
    """,
    "once[pair[int,T]]": "enumerate(`iter[T]`) ¦ enumerate(`iter[T]`, start=`int`)",
    "once[pair[T,T]]": "pairwise(`iter[T]`) ¦ combinations(`seq[T]`[:4], 2) ¦ permutations(`seq[T]`[:3], 2)",
    "once[tuple[T]]": """
        combinations(`seq[T]`[:4], `int` % 4) ¦ permutations(`seq[T]`[:3]) ¦ zip(*`iter[tuple[T]]`)
        product(`seq[T]`[:2], repeat=`int` % 3)
    """,
    "fn[T,U]": "lambda $x: `U; $x:T` ¦ lambda $x, $y=2: `U; $x:T, $y:int`",
    "fn[int,int]": "abs ¦ make_adder(`int`) ¦ self.scale ¦ mix ¦ Rank.weigh",
    "fn[T,bool]": "bool",
    "fn[tuple[T],int]": "len",
    "fn[Cell,int]": "? self.scores.get ¦ Cell.weigh",
}

EFFECTS = {
    "T": "push(`list[T]`, `T`) ¦ take(`list[T]`, `T`)",
    "H": "note(log, `H`) ¦ note(log, `H`) ¦ `dict[K,H]`.pop(`K`, `H`) ¦ `dict[K,H]`.setdefault(`K`, `H`)",
    "int": "self.tick() ¦ `Cell`.advance() ¦ `Box`.put(`int`)",
}
"""Expressions that change something, and so show the order of evaluation. A property has none."""

CHOICES = {
    "H": "choose((`H`, `H`)) ¦ choose([`H`, *`seq[H]`[:1]])",
    "int": "choose(range(`int` % 2 + 1)) ¦ choose(self.members or (0,))",
    "bool": "choose((False, True))",
    "Cell": "choose(`Cell`.peers)",
}
"""These multiply the number of states, so a step has few of them, and none in a loop."""
