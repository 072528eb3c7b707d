"""Templates of statements. writer.py explains the notation."""

CHANGES = {
    "H": "$p = `H` ¦ $p, `$a:H` = `H`, $p ¦ `$a:H` = $p = `H`",
    "int": """
        $p += `int` ¦ $p -= `int` ¦ $p *= `small` ¦ $p //= `int` or 2 ¦ $p %= `int` or 3 ¦ $p &= `int`
        $p |= `int` ¦ $p ^= `int` ¦ $p >>= `int` % 3 ¦ $p <<= `int` % 3 ¦ $p **= `int` % 2
    """,
    "str": "$p += `str`",
    "tuple[H]": "$p += `tuple[H]` ¦ `$a:tuple[H]` = $p; $p += (`H`,)",
    "frozenset[H]": "$p |= `anyset[H]` ¦ `$a:frozenset[H]` = $p; $p -= `anyset[H]`",
    "list[H]": "$p = list(`iter[H]`) ¦ `$a:list[H]` = $p; $p = $p + [`H`]",
    "list[T]": """
        $p.append(`T`) ¦ $p.insert(`small`, `T`) ¦ $p.extend(`seq[T]`) ¦ $p += `seq[T]` ¦ $p.reverse()
        ? $p *= `int` % 3 ¦ $p.clear() ¦ $p[`index`:`index`] = `iter[T]` ¦ del $p[`index`:`index`:`step`]
        ? $p[::2] = [`T`] * len($p[::2]) ¦ $p[:] = `iter[T]` ¦ `$a:list[T]` = $p; $a += [`T`]
        `$a:list[T]` = $p[:]; $p.append(`T`) ¦ $p[:] = sorted($p, key=`fn[T,K]`)
        $p.extend($x for $x in list(`seq[T]`) if $x not in $p)
        if $p: $p[`int` % len($p)] = `T`
        if $p: del $p[-1 - `int` % len($p)]
        if $p: $p[0], $p[-1] = $p[-1], $p[0]
        $p.append(`T`); `$a:T` = $p.pop(`int` % len($p))
        `$a:T` = $p.pop() if $p else `T`
        if ($x := `T`) in $p: $p.remove($x)
        ? `$a:once[T]` = iter($p); $p.insert(0, `T`)
        ? `$a:once[T]` = reversed($p); take($p, None)
        ? `$a:once[U]` = (`U; $x:T` for $x in $p); $p.append(`T`)
        for $x in $p:
        ...     if `bool; $x:T` and $x in $p: $p.remove($x)
        ? for $y, $x in enumerate($p):
        ...     if $y < 2: $p.insert(`small`, $x)
    """,
    "list[K]": "$p.sort() ¦ $p.sort(reverse=`bool`) ¦ $p.sort(key=bool, reverse=True)",
    "list[int]": "$p.sort(key=lambda $x: $x % 2) ¦ if $p: $p[-1] += `int`",
    "deque[T]": """
        $p.append(`T`) ¦ $p.appendleft(`T`) ¦ $p.extend(`seq[T]`) ¦ ? $p.extendleft(`seq[T]`) ¦ $p.clear()
        ? $p.rotate(`small`) ¦ $p.reverse() ¦ $p.insert(`small`, `T`) ¦ $p += `seq[T]`
        `$a:T` = $p.popleft() if $p else `T` ¦ `$a:T` = $p.pop() if $p else `T`
        if $p: $p[-1] = `T`
        if $p: del $p[0]
        if ($x := `T`) in $p: $p.remove($x)
    """,
    "set[H]": """
        $p.add(`H`) ¦ $p.discard(`H`) ¦ $p.update(`bag[H]`) ¦ $p.clear() ¦ $p |= `anyset[H]`
        $p &= `anyset[H]` ¦ $p -= `anyset[H]` ¦ $p ^= `anyset[H]` ¦ $p.difference_update(`seq[H]`)
        $p.intersection_update(`seq[H]`) ¦ ? $p.symmetric_difference_update(`seq[H]`) ¦ $p = set(`bag[H]`)
        `$a:set[H]` = $p; $a |= {`H`} ¦ `$a:set[H]` = $p; $p = $p - {`H`}
        if ($x := `H`) in $p: $p.remove($x)
        $p.update($x for $x in list(`iter[H]`) if len($p) < 3)
        if len($p) == 1: log.append($p.pop())
    """,
    "dict[H,T]": """
        $p[`H`] = `T` ¦ $p[`H`] = `T` ¦ $p.update(`map[H,T]`) ¦ $p.update([`pair[H,T]`, `pair[H,T]`])
        $p |= `dict[H,T]` ¦ $p.clear() ¦ `$a:T` = $p.pop(`H`, `T`) ¦ `$a:T` = $p.setdefault(`H`, `T`)
        `$a:iter[T]` = $p.values(); $p[`H`] = `T` ¦ `$a:iter[H]` = $p.keys(); $p.pop(`H`, None)
        `$a:pair[H,T]` = $p.popitem() if $p else `pair[H,T]`
        if ($x := `H`) in $p: del $p[$x]
        if ($x := `H`) in $p: $p[$x] = $p.pop($x)
        for $x in list($p): $p[$x] = `T; $x:H`
    """,
    "dict[H,int]": "$x = `H`; $p[$x] = $p.get($x, 0) + `int` ¦ for $x in $p: $p[$x] += 1",
    "dict[H,list[int]]": "$p.setdefault(`H`, []).append(`int`)",
    "Box": "$p.count += `int` ¦ $p.put(`int`) ¦ $p.items = list(`iter[int]`) ¦ $p.items += `seq[int]`",
}
"""Statements that change `$p`, a local or a variable of this type."""

STATEMENTS = """
    `$a:T`, `$b:U` = `pair[T,U]` ¦ `$a:T`, *`$b:list[T]` = `T`, *`iter[T]` ¦ `$a:T` = `$b:T` = `T`
    *`$a:list[T]`, `$b:T`, `$c:T` = [*`iter[T]`, `T`, `T`] ¦ (`$a:int`, `$b:int`), `$c:T` = `Point`, `T`
    ? `$a:once[T]` = `once[T]`; `$b:list[pair[T,T]]` = list(zip($a, $a))
    ? `$a:once[T]` = `once[T]`; `$b:bool` = `T` in $a
    ? `$a:once[T]` = `once[T]`; `$b:bool` = any($a)
    `$a:fn[T,U]` = `fn[T,U]` ¦ `$a:list[T]` = [$y for $x in list(gather(`U`, `U`)) if ($y := `T; $x:U`)]
    ? `$a:list[T]` = [$y() for $y in [lambda: $x for $x in `iter[T]`]]
    self.scores[`Cell`] += `int` ¦ self.scores[`Cell`] = `int` ¦ self.queues[`Color`].append(`int`)
    self.votes[`Color`].add(`Cell`) ¦ self.votes[`Color`] = set(`bag[Cell]`) ¦ self.leader = `Cell`
    self.queues[`Color`] = list(`iter[int]`) ¦ self.rows.append(list(`iter[int]`)) ¦ self.rows.reverse()
    self.index.setdefault(`str`, set()).add(`int` + 0) ¦ self.box = deepcopy(`Box`) ¦ `Cell`.term = `small`
    `Cell`.journal.append(`int`) ¦ `Cell`.heard.add(`Cell`) ¦ `Cell`.term += `int`
    $x = Counter(`iter[H]`); $x.update(`iter[H]`); $x.subtract(`iter[H]`); log.append(list($x.items()))
    $x = Counter(`iter[H]`); $x += Counter(`iter[H]`); $x -= Counter(`iter[H]`); log.append(list($x.items()))
    $x = Counter(); $x.update($y for $y in `iter[H]` if $x[$y] < 2); log.append(list($x.copy().items()))
    require(len(`seq[T]`) or `bool` or `bool`) ¦ assert `bool` or self.size, `str`
    if `T`:
    ...     `block`
    if `bool`:
    ...     `block`
    ... elif `bool`:
    ...     `block`
    ... else:
    ...     `block`
    if ($x := `optional`) is not None and `bool; $x:int`:
    ...     `block; $x:int`
    for $x in `iter[T]`:
    ...     if len(log) > 8: break
    ...     `block; $x:T`
    for $x, $y in `iter[pair[T,U]]`:
    ...     if `bool; $x:T, $y:U`: continue
    ...     `block; $x:T, $y:U`
    ...     if len(log) > 8 or `bool; $x:T`: break
    ... else:
    ...     `block`
    $y = 0
    ... while $y < 3 and `bool`:
    ...     $y += 1
    ...     if `bool; $y:small`: continue
    ...     `block; $y:small`
    ...     if `bool; $y:small`: break
    ... else:
    ...     log.append($y)
    `$a:int` = 0
    ... for $x in `anyset[H]`: $a += `int; $x:H`
    `$a:set[K]` = set()
    ... for $x in `anyset[H]`: $a.add(`K; $x:H`)
    `$a:optional` = None
    ... for $x in `anyset[int]`:
    ...     if `bool; $x:int`:
    ...         $a = $x
    ...         break
    try:
    ...     `block`
    ... except KeyError:
    ...     log.append('missing')
    ... else:
    ...     `block`
    def $f($x, $y=2):
    ...     if `bool; $x:T, $y:int`: return `U; $x:T`
    ...     return `U; $x:T, $y:int`
    ... `$a:fn[T,U]` = $f; `$b:U` = $f(`T`, $y=`int`)
    ? `$a:int` = `int`
    ... def $f($x):
    ...     nonlocal $a
    ...     $a += $x
    ...     return $a
    ... `$b:list[int]` = [$a, $f(`int`), $a + $f(1), $a]
    def $f($x):
    ...     return [] if $x <= 0 else [*$f($x - 1), `T; $x:small`]
    ... `$a:list[T]` = $f(`small`)
    match `int`:
    ...     case 0 | 1:
    ...         `block`
    ...     case -1 | True: log.append('literal')
    ...     case $x if `bool; $x:int`:
    ...         `block; $x:int`
    match `seq[T]`:
    ...     case []: log.append('empty')
    ...     case [$x]:
    ...         `block; $x:T`
    ...     case [$x, *$y, $z] if `bool; $x:T, $z:T`:
    ...         `block; $x:T, $y:list[T], $z:T`
    ...     case _: log.append('other')
    match `T`:
    ...     case Point(0, $x): log.append($x)
    ...     case Rank(major=$x): log.append(($x,))
    ...     case Box($x, []): log.append(($x, $x))
    ...     case (1, *_) | None | Color.RED | 'a': log.append('alternative')
    ...     case bool() | str() as $x: log.append([$x])
    ...     case int() as $x: log.append(-$x)
"""

SENDS = """
    `Cell`.send(`Cell`, Ping(value=`int` % 3)) ¦ `Cell`.broadcast(Ping(value=`small`, items=`tuple[int]`))
    `Cell`.send(`Cell`, LoudPing(volume=`int`, value=1)) ¦ `Cell`.send(`Cell`, Pong(entries=`list[int]`))
    for $x in `set[Cell]`: self.first.send($x, Ping(value=$x.number))
    for $x in range(2): self.first.send(self.cells[1], Ping(value=`int; $x:small` % 2))
    $x = [`int`]; self.first.send(`Cell`, Pong(entries=$x)); $x.append(1)
"""
