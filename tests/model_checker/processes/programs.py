"""Writes a random process with two helpers. Their values stay small, and every loop yields or is short."""

from random import Random
from textwrap import indent

NAMES = ("a", "b", "c")
ITERABLES = (
    "range(2)",
    "(E, E)",
    "[E, 1]",
    "self.items",
    "own",
    "reversed(own)",
    "reversed(self.items)",
    "self.table.values()",
    "sorted({E, 2})",
    "self.count(E)",
)
PAIRS = (
    "enumerate(own)",
    "enumerate(self.items, 1)",
    "itertools.product((0, 1), (E,))",
    "zip(own, self.count(E))",
)

MANAGERS = ("Scope(E) as N", "self.scope(E) as N", "suppress(ValueError), self.scope(E)")


class Writer:
    def __init__(self, seed):
        self.random = Random(seed)
        self.helpers, self.is_helper = [], False

    def fill(self, template, depth=0, is_in_loop=False, is_in_handler=False):
        """E is an expression, N a local, and a line with BLOCK or LOOP has statements."""
        lines = []
        for line in template.split("\n"):
            if (word := line.strip()) in ("BLOCK", "LOOP", "HANDLER"):
                block = self.block(
                    depth + 1, is_in_loop or word == "LOOP", is_in_handler or word == "HANDLER"
                )
                lines.append(indent(block, line[: -len(word)]))
            else:
                lines.append(self.fill_line(line, 0))
        return "\n".join(lines)

    def fill_line(self, line, depth):
        parts = []
        for index, letter in enumerate(line):
            is_word = not line[index + 1 : index + 2].isalpha() and not line[index - 1 : index].isalpha()
            if is_word and letter == "E":
                letter = self.expression(depth + 1)
            elif is_word and letter == "N":
                letter = self.random.choice(NAMES)
            parts.append(letter)
        return "".join(parts)

    def expression(self, depth):
        leaves = ["N", "N", "0", "1", "self.x", "self.x"]
        calls = [f"(yield from self.{name}(E))" for name in self.helpers]
        compound = [
            "self.note(E)",
            "(E + E) % 3",
            "(E and E)",
            "(E or E)",
            "(E if E else E)",
            "int(E < E)",
            "(N := E)",
            "int((yield) is None)",
            "choose((0, 1))",
            "max(*own, E, key=lambda v: -v)",
            "{E: E, 5: E}[5]",
            "len(f'{own}{N}{(yield)}') % 3",
            "sum(v for v in (N, (yield) or 1)) % 3",
            "own[E:][0]",
            *calls,
            *calls,
        ]
        is_leaf = depth > 2 or self.random.random() < 0.45
        return self.fill_line(self.random.choice(leaves if is_leaf else compound), depth)

    def block(self, depth, is_in_loop=False, is_in_handler=False):
        count = self.random.randint(3, 5) if depth == 0 else self.random.randint(1, 3)
        return "\n".join(self.statement(depth, is_in_loop, is_in_handler) for _ in range(count))

    def statement(self, depth, is_in_loop, is_in_handler):
        choice = self.random.choice
        simple = [
            *["yield"] * 5,
            *["N = E", "self.note(E)", "self.note(N)"] * 2,
            "N, N = E, E",
            "N += E\nN %= 3".replace("N", choice(NAMES)),
            "self.x += E\nself.x %= 3",
            "own[0] = E",
            "own[-1] *= E\nown[-1] %= 3",
            "own = [E, E]",
            "require(self.x != 1)",
            "if E: raise KeyError(1)",
            "if E: raise ValueError",
            "if E: return " + ("E" if self.is_helper else ""),
            "if self.x == 2: del N",
            "assert E",
            *(["if E: break", "if E: continue"] * 2 if is_in_loop else []),
            *(["if E: raise"] * 2 if is_in_handler else []),
            *(f"yield from self.{name}(E)" for name in self.helpers),
        ]
        otherwise = choice(["", "", "\nelse:\n    BLOCK"])
        compound = [
            f"if E:\n    BLOCK{otherwise}",
            f"if E:\n    BLOCK{otherwise}",
            f"while E:\n    yield\n    LOOP{otherwise}",
            "while True:\n    yield\n    LOOP\n    if E: break",
            f"for N in {choice(ITERABLES)}:\n    LOOP{otherwise}",
            f"for N, N in {choice(PAIRS)}:\n    LOOP{otherwise}",
            f"try:\n    BLOCK\nexcept KeyError as e{depth}:\n    HANDLER\n"
            f"    self.note(len(e{depth}.args)){otherwise}",
            "try:\n    BLOCK\nexcept (ValueError, NameError):\n    HANDLER\nexcept Exception:\n    HANDLER",
            "try:\n    BLOCK\nfinally:\n    BLOCK",
            "try:\n    BLOCK\nexcept ValueError:\n    HANDLER\nfinally:\n    BLOCK",
            f"with {choice(MANAGERS)}:\n    BLOCK",
            "match E, Point(E):\n    case 0, Point(N):\n        BLOCK\n"
            "    case (N, _) if self.x:\n        BLOCK" + choice(["", "\n    case _:\n        BLOCK"]),
        ]
        is_simple = depth > 2 or self.random.random() < 0.45 + 0.15 * depth
        return self.fill(choice(simple if is_simple else compound), depth, is_in_loop, is_in_handler)


def write_program(seed):
    writer = Writer(seed)
    parts = ["def count(self, n):\n    for i in range(n + 1):\n        yield self.note(i)"]
    writer.is_helper = True
    for name in ("first", "second"):
        body = f"b, own = 1, [a, 0]\n{writer.block(1)}\nyield from ()\n{writer.fill('return E')}"
        parts.append(f"def {name}(self, a, c=2):\n{indent(body, '    ')}")
        writer.helpers.append(name)
    writer.is_helper = False
    body = indent(writer.block(0), "    ")
    start = "a, b, own = 0, 1, [2, 1]\n" + writer.random.choice(["c = 2", "c = 2", "if self.x: c = 2"])
    body = (
        f"{start}\ntry:\n{body}\nexcept Exception as error:\n    self.note(len(type(error).__name__))\nyield"
    )
    return "\n\n".join([*parts, f"@process\ndef run(self):\n{indent(body, '    ')}"])
