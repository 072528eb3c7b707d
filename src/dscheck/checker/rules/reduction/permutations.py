"""Permutation tables for the engine's symmetry reduction.

The engine knows only numbers, so it needs tables to permute a state. For a class of atoms s1, s2, s3 that are
presumed interchangeable, there are tables for the transpositions (s1 s2) and (s2 s3), from which the engine
composes all other permutations. Those of (s1 s2) have these images:

    a *cell*: a state slot with a value code   s1.voted_for = s2   ->   s2.voted_for = s1
    a tree                                     timeout(s1)         ->   timeout(s2)
    a group                                    s1.votes            ->   s2.votes

The search keeps finding new values, trees and groups, and an image may be new itself. So the tables must be
updated whenever methods of the model have run.

`NotPermutable` is raised if the model turns out not to be symmetric in these atoms.
"""

from collections import defaultdict
from collections.abc import Hashable, Sequence
from contextlib import suppress
from itertools import chain, pairwise, repeat
from typing import TYPE_CHECKING, Final

from dscheck.checker.notation.run import Collection
from dscheck.checker.notation.values import key
from dscheck.checker.rules.instances import SYMMETRY_CHECK
from dscheck.checker.rules.reduction.transposition import Atom, NotPermutable, Transposition, unordered_key

if TYPE_CHECKING:
    from dscheck.checker.rules.compiled_model import CompiledModel

MAX_EXTRA_VALUES: Final = 1_000
"""If `max_compared` is given, the first update may double the known values, and add this many more.

The engine checks the presumed symmetry by comparing steps with their images, and `max_compared` limits the
number of those comparisons. This constant limits the effort on the Python side too. In a symmetric model, the
images of most values are known already. In an asymmetric one, each value may have hundreds of new images.
Later updates need no limit: they extend states whose symmetry the engine has checked.
"""

_Images = list[tuple[list[tuple[int, int]], list[int], list[int]]]
"""For each transposition: the images of the new cells, trees and groups, as the engine takes them."""


class PermutationTables:
    def __init__(
        self, system: CompiledModel, classes: Sequence[Sequence[Atom]], max_compared: int | None
    ) -> None:
        self._system = system
        self.transpositions = [
            Transposition(system.encoding, *neighbours) for atoms in classes for neighbours in pairwise(atoms)
        ]
        self._sizes: list[int] = []
        """The number of values of each slot that are already in the tables."""
        self._group_count = self._instance_count = 0
        self._trees: dict[Hashable, int | None] = {}
        """Trees by the keys that `_index` gives them; None where several trees have the same key."""
        self._conjuncts: defaultdict[Hashable, list[int]] = defaultdict(list)
        self._conjunct_images: dict[tuple[Transposition, int], int] = {}
        self._slot_images: list[dict[int, int]] = [{} for _ in self.transpositions]
        self._checked_sizes: dict[Collection, int] = {}
        """The number of members of each filtered set whose images have been checked."""
        known = system.encoding.slots.count_values()
        self._max_values = None if max_compared is None else 2 * known + MAX_EXTRA_VALUES
        system.rules.enable_symmetry([len(atoms) for atoms in classes], max_compared)

    def update(self) -> None:
        """Extend the engine's tables with all new items and their images, up to a fixed point."""
        cells: list[tuple[int, int]] = []  # the slot and number of each new value
        images: _Images = [([], [], []) for _ in self.transpositions]
        while self._add_new_items(cells, images):
            if self._max_values is not None and self._system.encoding.slots.count_values() > self._max_values:
                raise NotPermutable("permuting the nodes gives too many values that the search has not seen")
        self._max_values = None
        _, tree_images, set_images = images[0]  # all transpositions have the same new items
        if cells or tree_images or set_images:
            self._check_filtered_sets(cells, images)
            try:
                self._system.rules.extend_symmetry(cells, images)
            except ValueError as error:
                raise NotPermutable(str(error)) from None

    def _add_new_items(self, cells: list[tuple[int, int]], images: _Images) -> bool:
        """Append the cells, trees and groups that are not in the tables yet; return whether there were any.

        Looking up an image creates it if it is new. If the search has found only `s1.term = 3`, this call
        creates `s2.term = 3`. The next call finds that cell as new, and creates `s3.term = 3`.
        """
        system, slots = self._system, self._system.encoding.slots
        new_cells = [
            (slot, number)
            for slot, size in zip(slots.all(), chain(self._sizes, repeat(0)), strict=False)
            for number in range(size, len(slot.values))
        ]
        self._sizes = [len(slot.values) for slot in slots.all()]
        groups = slots.groups()[self._group_count :]
        self._group_count += len(groups)
        trees = range(self._instance_count, len(system.instances))
        self._instance_count = len(system.instances)
        for tree in trees:
            self._index(tree)
        cells += [(slot.number, number) for slot, number in new_cells]
        for transposition, (value_images, tree_images, set_images) in zip(
            self.transpositions, images, strict=True
        ):
            for slot, number in new_cells:
                image_slot = slots[transposition.map_place(slot.place)]
                image = transposition.map_content(slot.place, slot.values[number])
                value_images.append((image_slot.number, image_slot.number_of(image)))
            set_images += [
                slots.group(transposition.map_collection(collection)).number for collection, _ in groups
            ]
            tree_images += [self._map_tree(transposition, tree) for tree in trees]
        return bool(new_cells or groups or trees)

    def _check_filtered_sets(self, cells: list[tuple[int, int]], images: _Images) -> None:
        """Check that each transposition maps a filtered set onto its image, as the engine assumes.

        A filtered set is the part of a set that passes the condition of a loop in the model's code, and
        `slots.selected` lists them. The image of each member must be in the image of the filtered set. That
        fails for a condition that singles out one atom by a property which is not swapped, such as its name.
        """
        slots = self._system.encoding.slots
        for slot_images, (value_images, _, _) in zip(self._slot_images, images, strict=True):
            for (slot, _), (image_slot, _) in zip(cells, value_images, strict=True):
                slot_images[slot] = image_slot
        for collection in list(slots.selected):
            members = slots.group(collection).slots
            if new := members[self._checked_sizes.get(collection, 0) :]:
                self._checked_sizes[collection] = len(members)
                for transposition, slot_images in zip(self.transpositions, self._slot_images, strict=True):
                    image = slots.group(transposition.map_collection(collection))
                    if not {slot_images[slot] for slot in new}.issubset(image.slots):
                        raise NotPermutable(f"a loop over {collection} has an asymmetric condition")

    def _index(self, tree: int) -> None:
        """Enter a tree in `_trees`, by its method and its message or arguments.

        A tree with arguments gets a second key, which ignores the order within tuples. Suppose that a method
        takes quorums as sorted tuples. Swapping s1 and s2 turns (s1, s2) into (s2, s1), for which there is no
        tree. The second key then finds the tree for (s1, s2).
        """
        instance = self._system.instances[tree]
        method = instance.kind, instance.name
        if instance.delivery is not None:
            self._trees[*method, instance.delivery.identity] = tree
        elif instance.conjunct is not None:
            self._conjuncts[instance.method].append(tree)
        elif instance.kind != SYMMETRY_CHECK:
            unordered = (*method, "any order", unordered_key(instance.args))
            self._trees[unordered] = None if unordered in self._trees else tree
            self._trees[*method, key(instance.args)] = tree

    def _map_tree(self, transposition: Transposition, tree: int) -> int:
        system, instance = self._system, self._system.instances[tree]
        method = instance.kind, instance.name
        # The engine builds such a tree itself, to check that another tree is symmetric. It is its own image.
        if instance.kind == SYMMETRY_CHECK:
            return tree
        if instance.conjunct is not None:
            if (transposition, tree) not in self._conjunct_images:
                self._map_conjuncts(self._conjuncts[instance.method])
            return self._conjunct_images[transposition, tree]
        if instance.delivery is not None:
            # Swap the atoms in the message for which the tree was created. If the resulting message was never
            # sent, registering it creates its trees, which must be indexed before the lookup.
            message = transposition.map_value(system.first_message(instance))
            system.register_messages([message])
            for new_tree in range(self._instance_count, len(system.instances)):
                self._index(new_tree)
            return self._trees[*method, system.encoding.network.delivery(message).identity]  # type: ignore[return-value]
        exact, unordered = transposition.map_arguments(instance.args)
        image = self._trees.get((*method, exact))
        if image is None:
            image = self._trees.get((*method, "any order", unordered))
        if image is None:
            raise NotPermutable(f"{instance.label()} has no counterpart")
        return image

    def _map_conjuncts(self, trees: list[int]) -> None:
        """Map the conjuncts with one position by their elements; if one has no image, each to itself.

        Either is sound, since all are true while the invariant is. The first takes fewer comparisons.
        """
        instances = {tree: self._system.instances[tree] for tree in trees}
        names = {tree: (*one.args, *one.conjunct.elements) for tree, one in instances.items() if one.conjunct}
        for identify in (key, unordered_key):
            by_name = {identify(name): tree for tree, name in names.items()}
            with suppress(KeyError, NotPermutable):
                if len(by_name) == len(names):
                    self._conjunct_images |= {
                        (swap, tree): by_name[identify(swap.map_value(name))]
                        for swap in self.transpositions
                        for tree, name in names.items()
                    }
                    return
        self._conjunct_images |= {(swap, tree): tree for swap in self.transpositions for tree in trees}
