"""Finds a few atoms that are true together in a CTI, and in no sampled reachable state.

The atoms of a signature are the columns of its rows. They come in *blocks*, one for each subset of its
objects, so that each atom is evaluated only for the objects that it mentions.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from itertools import combinations, combinations_with_replacement, product
from typing import Final, NamedTuple

import numpy as np

from dscheck._engine import BitRows
from dscheck.checker.proof.all_sizes.inference.atoms import HEAVY, Atom, Grammar, Signature
from dscheck.checker.proof.all_sizes.logic.tables import Array, Tables
from dscheck.checker.proof.all_sizes.logic.work import Work

_MAX_COST: Final = 8
_MAX_LITERALS: Final = 6
_MAX_ROWS: Final = 4_000
"""The most rows that one sample adds at first. A refuted candidate adds those that refute it."""
_REFUTING_ROWS: Final = 300
_SETS_PER_ROW: Final = 12
_CANDIDATES_PER_PASS: Final = 6
_CELLS_PER_WORK: Final = 300
_VISITS_PER_WORK: Final = 500


class Literal(NamedTuple):
    positions: tuple[int, ...]
    """The positions of the atom's objects in the signature."""
    atom: Atom
    is_true: bool


class Cube(NamedTuple):
    """Some objects, and literals about them. A lemma says that these are never all true."""

    signature: Signature
    literals: list[Literal]


class _Stage(NamedTuple):
    penalty: int
    is_needed: bool
    """Whether it uses only the atoms on which all variants of the CTI agree, since its step needs them."""
    is_light: bool


_STAGES: Final = (
    _Stage(0, True, True),
    _Stage(2, True, False),
    _Stage(3, False, True),
    _Stage(4, False, False),
)


class _Block(NamedTuple):
    positions: tuple[int, ...]
    kinds: Signature
    atoms: list[Atom]

    @property
    def width(self) -> int:
        """In bytes."""
        return (len(self.atoms) + 7) // 8


@dataclass
class _Columns:
    blocks: list[_Block]
    atoms: list[tuple[tuple[int, ...], Atom] | None]
    """For each bit of a row."""
    light: Array
    """A row with the bits of the light atoms."""
    used: Array
    reachable: BitRows
    samples_added: int = 0


@dataclass(eq=False)
class Sample:
    """Some states, with the bits of each block that was needed so far."""

    tables: Tables
    bits: dict[tuple[Signature, int], Array] = field(default_factory=dict)


def _list_unique(rows: Array) -> Array:
    if not len(rows):
        return rows
    as_items = np.ascontiguousarray(rows).view(f"V{rows.shape[1]}")
    return np.unique(as_items).view(np.uint8).reshape(-1, rows.shape[1])


class Separator:
    """Finds a cube that is true in a CTI, and in none of the states that it knows as reachable."""

    def __init__(self, grammar: Grammar, tier: int, samples: Sequence[Sample], work: Work) -> None:
        self._grammar, self._tier, self._work = grammar, tier, work
        self._large_samples, self._samples = list(samples), list(samples)
        self._columns: dict[Signature, _Columns] = {}
        self._parameters = {term.data for term in grammar.system.parameters.values()}
        self._random = np.random.default_rng(0)

    def add_reachable(self, state: Tables) -> None:
        self._samples.append(Sample(state))

    # -- rows

    def _find_columns(self, signature: Signature) -> _Columns:
        if signature not in self._columns:
            blocks = []
            for count in range(min(len(signature), 3) + 1):
                for positions in combinations(range(len(signature)), count):
                    kinds = tuple(signature[at] for at in positions)
                    if atoms := self._grammar.list_atoms(kinds, self._tier):
                        blocks.append(_Block(positions, kinds, atoms))
            bits: list[tuple[tuple[int, ...], Atom] | None] = []
            for block in blocks:
                bits += [(block.positions, atom) for atom in block.atoms] + [None] * (-len(block.atoms) % 8)
            bits += [None] * (-len(bits) % 64 if bits else 64)
            light = np.packbits(
                [bit is not None and bit[1].weight < HEAVY for bit in bits], bitorder="little"
            )
            used = np.packbits([bit is not None for bit in bits], bitorder="little")
            self._columns[signature] = _Columns(blocks, bits, light, used, BitRows(len(used)))
        return self._columns[signature]

    def _evaluate_block(self, sample: Sample, block: _Block) -> Array:
        """Return an array with an axis for the states, one for each object, and one for the bytes."""
        if (key := (block.kinds, self._tier)) not in sample.bits:
            tables, axes = sample.tables, self._grammar.list_axes(block.kinds)
            shape = [tables.count, *(tables.count_values(one.sort) for one in axes), block.width]
            tables.require_room(shape)
            planes, before = np.zeros([block.width, *shape[:-1]], np.uint8), tables.cells
            for number, atom in enumerate(block.atoms):
                planes[number // 8] |= tables.evaluate(atom.term, axes).view(np.uint8) << number % 8
            sample.bits[key] = np.ascontiguousarray(np.moveaxis(planes, 0, -1))
            self._work.spend(
                (tables.cells - before + 8 * planes.size) / _CELLS_PER_WORK + 3 * len(block.atoms)
            )
        return sample.bits[key]

    def _find_objects(self, sample: Sample, signature: Signature) -> Array:
        """Return which combinations of values stand for objects, in each state."""
        return sample.tables.evaluate_fully(
            self._grammar.test_objects(signature), self._grammar.list_axes(signature)
        )

    def _gather(self, signature: Signature, arrays: Sequence[Array], where: Sequence[Array]) -> Array:
        """Return the rows of some objects, from an array for each block."""
        columns = self._find_columns(signature)
        rows, start = np.zeros([len(where[0]), len(columns.used)], np.uint8), 0
        for block, bits in zip(columns.blocks, arrays, strict=True):
            rows[:, start : start + block.width] = bits[where[0], *(where[1 + at] for at in block.positions)]
            start += block.width
        self._work.spend(20 * len(arrays) + rows.size / 50)
        return rows

    def _add_rows(self, signature: Signature, sample: Sample, selected: Array, most: int) -> None:
        columns, flat = self._find_columns(signature), np.flatnonzero(selected)
        self._work.spend(selected.size / _CELLS_PER_WORK)
        if len(flat):
            chosen = flat if len(flat) <= most else flat[self._random.integers(len(flat), size=most)]
            arrays = [self._evaluate_block(sample, block) for block in columns.blocks]
            rows = self._gather(signature, arrays, np.unravel_index(chosen, selected.shape))
            columns.reachable.extend(_list_unique(rows).tobytes())

    def _find_reachable(self, signature: Signature) -> BitRows:
        columns = self._find_columns(signature)
        for sample in self._samples[columns.samples_added :]:
            self._add_rows(signature, sample, self._find_objects(sample, signature), _MAX_ROWS)
        columns.samples_added = len(self._samples)
        return columns.reachable

    def _is_refuted(self, cube: Cube) -> bool:
        """The rows are only some of the samples', so a candidate is tested on all."""
        signature = cube.signature
        for sample in self._large_samples:
            is_true = self._find_objects(sample, signature)
            if not is_true.any():
                continue
            for positions, atom, value in cube.literals:
                kinds = tuple(signature[at] for at in positions)
                atoms = self._grammar.list_atoms(kinds, self._tier)
                number = next(at for at, one in enumerate(atoms) if one is atom)
                bits = self._evaluate_block(sample, _Block(positions, kinds, atoms))[..., number // 8]
                missing = [1 + at for at in range(len(signature)) if at not in positions]
                is_true = is_true & np.expand_dims((bits >> number % 8 & 1) == value, missing)
                self._work.spend(is_true.size / _CELLS_PER_WORK)
            if is_true.any():
                self._add_rows(signature, sample, is_true, _REFUTING_ROWS)
                return True
        return False

    def _list_targets(self, cti: Sample, signature: Signature) -> tuple[Array, Array]:
        """Return the rows of the first state, and for each the atoms on which all states agree."""
        are_objects = self._find_objects(cti, signature)
        where = np.nonzero(are_objects[:1])
        arrays = [self._evaluate_block(cti, block) for block in self._find_columns(signature).blocks]
        agreed = [~np.bitwise_or.reduce(bits ^ bits[:1], keepdims=True) for bits in arrays]
        needed = self._gather(signature, agreed, where)
        needed[~np.logical_and.reduce(are_objects, keepdims=True)[where]] = 0
        return self._gather(signature, arrays, where), needed

    # -- the search

    def separate(self, variants: Tables) -> Cube | None:
        """`variants` has a CTI, and then other states from which its step fails in the same way."""
        cti, kinds = Sample(variants), self._grammar.kinds
        present = [kind for kind in range(len(kinds)) if self._find_objects(cti, (kind,))[0].any()]
        counts = range(5 if self._tier > 1 else 4)
        signatures = [one for count in counts for one in combinations_with_replacement(present, count)]
        stages = [stage for stage in _STAGES if self._tier or stage.is_light]
        targets: dict[Signature, tuple[Array, Array]] = {}
        open_rows: dict[tuple[Signature, _Stage], list[Array]] = {}
        for cost in range(1, _MAX_COST + 1):
            while True:
                candidates: list[tuple[float, Cube]] = []
                for stage, signature in product(stages, signatures):
                    size = cost - stage.penalty - self._count_loops(signature) - (len(signature) == 4)
                    if not 0 <= size <= _MAX_LITERALS:
                        continue
                    if (signature, stage) not in open_rows:
                        if signature not in targets:
                            targets[signature] = self._list_targets(cti, signature)
                        open_rows[signature, stage] = self._mask_rows(signature, stage, *targets[signature])
                    candidates += self._list_candidates(signature, stage, size, open_rows[signature, stage])
                if not candidates:
                    break
                candidates.sort(key=lambda scored: scored[0])
                for _, cube in candidates[:_CANDIDATES_PER_PASS]:
                    if not self._is_refuted(cube):
                        return cube
        return None

    def _count_loops(self, signature: Signature) -> int:
        return sum(bool(self._grammar.kinds[kind].clauses) for kind in signature)

    def _mask_rows(self, signature: Signature, stage: _Stage, rows: Array, needed: Array) -> list[Array]:
        """Return each different pair of a row and the atoms that a stage may use, as one array."""
        columns = self._find_columns(signature)
        allowed = (needed if stage.is_needed else needed | 255) & (
            columns.light if stage.is_light else columns.used
        )
        pairs = _list_unique(np.hstack([rows & allowed, allowed]))
        return list(pairs[pairs.any(1)])

    def _list_candidates(
        self, signature: Signature, stage: _Stage, size: int, rows: list[Array]
    ) -> Iterator[tuple[float, Cube]]:
        """Yield cubes with their scores. Remove the rows that no cube of any size separates."""
        if not rows:
            return
        reachable, columns, kinds = (
            self._find_reachable(signature),
            self._find_columns(signature),
            self._grammar.kinds,
        )
        loops, most_work = (
            self._count_loops(signature),
            3_000_000 if stage.is_needed and not self._tier else 400_000,
        )
        pending, rows[:] = list(rows), []
        for row in pending:
            target, allowed = row.reshape(2, -1)
            sets, visits = reachable.find_hitting_sets(
                target.tobytes(), allowed.tobytes(), size=size, count=_SETS_PER_ROW, work=most_work
            )
            self._work.spend(3 + visits / _VISITS_PER_WORK)
            if sets is not None:
                rows.append(row)
            for bits in sets or ():
                chosen = ((bit, columns.atoms[bit]) for bit in bits)
                literals = [
                    Literal(*one, bool(target[bit // 8] >> bit % 8 & 1)) for bit, one in chosen if one
                ]
                mentioned = {position for literal in literals for position in literal.positions}
                is_about_state = loops or any(one.atom.term.symbols - self._parameters for one in literals)
                if is_about_state and all(
                    kinds[k].clauses or at in mentioned for at, k in enumerate(signature)
                ):
                    weight = sum(1 + literal.atom.weight for literal in literals)
                    yield (
                        stage.penalty + loops + weight - 0.3 * (len(signature) - loops),
                        Cube(signature, literals),
                    )
