"""Swaps two atoms in values, places and arguments, for symmetry reduction.

The `Transposition` of s1 and s2 gives these images:

    map_value         Vote(term=1) s1->s3     Vote(term=1) s2->s3
    map_place         s1.next[s2]             s2.next[s1]
    map_collection    s1.votes                s2.votes

This module only computes images, and raises `NotPermutable` if one does not exist. It does not assume that
the model is symmetric: the engine checks that.
"""

from collections.abc import Hashable, Iterable
from dataclasses import fields, is_dataclass
from enum import Enum
from typing import TYPE_CHECKING, Any, Final

from dscheck._engine import Packed, freeze
from dscheck.checker.notation.introspection import FrozenContainer, Ranked, inspect_type
from dscheck.checker.notation.messages import Message, from_packed
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.precision import HolderName
from dscheck.checker.notation.run import Collection, Place
from dscheck.checker.notation.shapes import Part
from dscheck.checker.notation.singletons import find_singleton
from dscheck.checker.notation.values import key, order
from dscheck.checker.rules.networks import Queue
from dscheck.common.errors import ModelError
from dscheck.common.formatting import with_article
from dscheck.common.new_builtins import FrozenDict

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model
    from dscheck.checker.rules.encoding import Encoding


_PLAIN: Final = frozenset((type(None), bool, int, float, bytes))
"""Classes of values that cannot contain an atom."""


Atom = Node | str


def map_to_abstract(atoms: Iterable[Atom], model: Model, abstract: Model) -> list[Atom]:
    """Map atoms of a model to the corresponding atoms of its abstract model, heuristically.

    Nodes match by name. Failing that, the second of three `Server` nodes matches the second node of the first
    abstract node class that also has three. An atom without a match stays as it is.
    """
    by_name = {node.name: node for node in abstract.layout.nodes}
    abstract_classes = [
        _nodes_of_exact_class(abstract, cls) for cls in dict.fromkeys(map(type, abstract.layout.nodes))
    ]

    def find(atom: Atom) -> Atom:
        if isinstance(atom, str) or atom.name in by_name:
            return by_name.get(str(atom), atom)
        peers = _nodes_of_exact_class(model, type(atom))
        return next(
            (nodes[peers.index(atom)] for nodes in abstract_classes if len(nodes) == len(peers)), atom
        )

    return list(map(find, atoms))


def _nodes_of_exact_class(model: Model, cls: type) -> list[Node]:
    return [node for node in model.layout.nodes if type(node) is cls]


class NotPermutable(Exception):  # noqa: N818
    """The permutation cannot be applied to this model; the message gives the reason."""


class Transposition:
    """The permutation that swaps two atoms. Swapping nodes also swaps their names."""

    def __init__(self, encoding: Encoding, first: Atom, second: Atom) -> None:
        self._encoding, self._layout = encoding, encoding.layout
        self._monitors = {monitored_property.place for monitored_property in encoding.monitored}
        self._images: dict[object, Any] = {first: second, second: first}
        if isinstance(first, Node) and isinstance(second, Node):
            self._images |= {first.name: second.name, second.name: first.name}

    def map_value(self, value: Any) -> Any:
        cls: Any = type(value)
        if not self._contains_atom(value):
            return value
        if cls is str or isinstance(value, Ranked):
            return self._images[value]
        if cls is tuple:
            return tuple(map(self.map_value, value))
        if cls is frozenset:
            return frozenset(map(self.map_value, value))
        if cls is FrozenDict:
            return FrozenDict(map(self.map_value, value.items()))
        if cls is Packed:
            return freeze(value.thaw_with(self.map_value), keeps_sharing=True)
        if isinstance(value, Message) and value._packed is not None:
            image = self.map_value(value._packed)
            is_ordered = self._layout.precision.keeps_order(HolderName(cls.__name__))
            return from_packed(image if is_ordered else self._encoding.key_orders.represent(image))
        if isinstance(value, FrozenContainer):
            return value._create(self.map_value(value._content()))
        if isinstance(value, Queue):
            return value.map(self.map_value)
        if isinstance(value, tuple) and hasattr(value, "_make"):
            return cls._make(map(self.map_value, value))
        if is_dataclass(value) and all(field.init for field in fields(value)):
            return cls(**{field.name: self.map_value(getattr(value, field.name)) for field in fields(value)})
        raise NotPermutable(f"the content of {with_article(cls.__name__)} cannot be permuted")

    def _contains_atom(self, value: Any) -> bool:
        cls: Any = type(value)
        if cls is str or isinstance(value, Ranked):
            return value in self._images
        if cls in (tuple, frozenset) or isinstance(value, Queue):
            return any(map(self._contains_atom, value))
        if cls is Packed:
            return any(map(self._contains_atom, _list_leaves(value)))
        if isinstance(value, Message) and value._packed is not None:
            return self._contains_atom(value._packed)
        # An object that is compared by identity is opaque. `parts` gives the content of any other.
        if (
            cls in _PLAIN
            or issubclass(cls, Enum)
            or inspect_type(cls).has_identity
            or find_singleton(id(value))
        ):
            return False
        return any(self._contains_atom(part) for _, part in inspect_type(cls).parts(value))

    def map_content(self, place: Place, value: Any) -> Any:
        """Return the value at the image of `place`, given the value at `place`.

        A monitor refers to clients by number, and is left unchanged. If the atoms are servers, that is its
        true image. If they are clients, the engine's check finds an asymmetry, and they are not reduced.
        """
        if place in self._monitors or place in self._encoding.slots.splits:
            return value
        if place is self._layout.links and value is not None:
            raise NotPermutable("its variables share containers")
        image = self._encoding.represent(place, self.map_value(value))
        if place is self._layout.partition and image is not None and self._layout.nodes[0] not in image:
            # A network partition is stored as the side that has the first node. If s1 and s2 are swapped in
            # {s1} | {s2, s3}, the stored {s1} becomes {s2}, so the other side, {s1, s3}, must be stored.
            return frozenset(self._layout.nodes) - image
        return image

    def map_place(self, place: Place) -> Place:
        splits = self._encoding.slots.splits
        whole = place.whole if isinstance(place, Part) else place
        image: Place | None = self._map_whole_place(whole)
        if (whole in splits) != (image in splits):
            image = None
        elif image is not None and isinstance(place, Part):
            image = splits[image].by_path.get(key(self.map_value(place.path)))
        if image is None:
            raise NotPermutable(f"{place} has no counterpart")
        return image

    def _map_whole_place(self, place: Place) -> Place:
        layout, network = self._layout, self._encoding.network
        owner, element = self._owner(place), self.map_value(place.key)
        if network.has(place):  # its key is a message, or the two ends of a channel
            return network.place_for_key(element)
        # A monitor's key is the object that it checks. Monitors of different objects are not exchanged.
        if place in self._monitors and owner is place.owner and element is not place.key:
            raise NotPermutable(f"a monitor of {place.key} cannot be permuted")
        within = place.within and self.map_collection(place.within)
        is_unchanged = owner is place.owner and within is place.within and key(element) == key(place.key)
        if is_unchanged or place is layout.partition:  # there is one partition for the whole model
            return place
        if isinstance(place.owner, Node) and place is layout.up.get(place.owner):
            return layout.up[owner]
        for (node, name), order_of_keys in layout.table_orders.items():
            if place is order_of_keys:
                return layout.table_orders[self._images.get(node, node), name]
        try:
            if within is None:
                return layout.place(owner, place.name, element)
            return layout.member_place(within, element)
        except (ModelError, KeyError) as error:
            raise NotPermutable(f"{place} has no counterpart") from error

    def _owner(self, target: Place | Collection) -> Any:
        return self._images.get(target.owner, target.owner)

    def map_collection(self, collection: Collection) -> Collection:
        slots = self._encoding.slots
        # For a loop such as `[v for v in s1.votes if v != s1]`, the members that pass the condition form a
        # collection of their own. Its image swaps the atoms in both the whole set and the condition.
        if collection in slots.selected:
            whole, element_filter = slots.selected[collection]
            return slots.select(self.map_collection(whole), element_filter.map_operands(self.map_value))
        if self._encoding.network.is_selection(collection):
            raise NotPermutable("it selects messages in flight by their fields")
        owner, element = self._owner(collection), self.map_value(collection.key)
        if owner is collection.owner and element is collection.key:
            return collection
        try:
            return self._layout.collection(owner, collection.name, element)
        except (ModelError, KeyError) as error:
            raise NotPermutable(f"{collection} has no counterpart") from error

    def map_arguments(self, args: tuple[Any, ...]) -> tuple[Hashable, Hashable]:
        """Return two lookup keys for the image of a method's arguments: an exact and an unordered one.

        The caller tries the exact one first. But a model may list a quorum only as (s1, s2), whose image is
        (s2, s1). The unordered key finds the step with that quorum.
        """
        image = self.map_value(args)
        return key(image), unordered_key(image)


def unordered_key(args: tuple[Any, ...]) -> Hashable:
    """Return a key for arguments that ignores the order within tuples, such as a quorum's."""
    return tuple(tuple(sorted(map(order, arg))) if type(arg) is tuple else key(arg) for arg in args)


def _list_leaves(packed: Packed) -> list[Any]:
    leaves = []

    def collect(leaf: Any) -> Any:
        leaves.append(leaf)
        return leaf

    packed.thaw_with(collect)
    return leaves
