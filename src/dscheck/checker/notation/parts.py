"""The proxies of split values (shapes.py), which observe a part only when a method uses it.

    shard = self.shards[1]      observes no part, and neither do `len` and a loop over the shards
    shard["count"] += 1         observes and writes one part
    shard.copy()                observes all parts of that shard

Each split container has a `PartBuffer` for one run. It serves the proxy of a list as an `ItemBuffer` does,
and that of a dict as an `EntryBuffer` does.
"""

from collections.abc import Hashable, Iterator, MutableSequence
from itertools import islice
from typing import Any, Final, NoReturn

from dscheck._engine import Packed, freeze, list_containers, list_repeated
from dscheck.checker.notation.codec import Proxy, unpack
from dscheck.checker.notation.dicts import TrackedDict
from dscheck.checker.notation.entries import MISSING
from dscheck.checker.notation.held_objects import CHANGED, Write
from dscheck.checker.notation.run import Place, Run, represent_stored
from dscheck.checker.notation.sequences import Contents, TrackedList
from dscheck.checker.notation.shapes import Part, ResizableShape, Shape, list_class_members
from dscheck.checker.notation.tables import LazyViews
from dscheck.checker.notation.values import SCALARS

_BUFFER: Final = "<buffer>"
"""The attribute of a record's proxy that has its buffer. No field has this name."""


class PartBuffer:
    def __init__(self, run: Run, shape: Shape, site: int) -> None:
        self._run, self.shape, self._site = run, shape, site
        self.place = shape.parts[0].whole
        self._layout = self.place.owner.layout
        self._used: dict[Any, Any] = {}
        """The children that the method has got or assigned."""
        self._inner: dict[Any, PartBuffer] = {}
        self._whole: Any = None
        """A built-in list or dict that replaces `_used`, once a method has needed all children."""
        self.object: Any = None
        """What the method has got for it. A list variable has its own proxy instead."""
        self._has_proxies = (
            run.has_part_proxies
            and run.bindings.merge is None
            and not self._layout.has_real_object(self.place.owner, self.place.name)
        )

    def thaw(self) -> Any:
        """Return a proxy, or the real container if the run needs that."""
        if not self._has_proxies:
            packed = freeze(self.shape.join(map(self._run.read, self.shape.parts)))
            return self._run.thaw_at(packed, self.place, self.shape, self._site)
        if self.shape.cls in (list, MutableSequence, dict):
            self.object = PartDict(self) if self.shape.cls is dict else PartList(self)
        else:
            self.shape.proxy_class = self.shape.proxy_class or _make_proxy_class(self.shape)
            self.object = object.__new__(self.shape.proxy_class)
            object.__setattr__(self.object, _BUFFER, self)
        self._run.bindings.open_heap(self._layout).adopt(self.object, self._site)
        return self.object

    def _find_site(self, name: Hashable) -> int:
        return self._layout.sharing.entry(self._site, name)

    def find(self, name: Hashable) -> Any:
        if self._whole is not None:
            return self._whole.get(name, MISSING)
        if name not in self._used and (child := self.shape.children.get(name)):
            if isinstance(child, Shape):
                self._inner[name] = PartBuffer(self._run, child, self._find_site(name))
                value = self._inner[name].thaw()
            elif type(value := self._run.read(child)) is Packed:
                value = self._run.thaw_at(value, self.place, child, self._find_site(name))
            self._used[name] = value
        return self._used.get(name, MISSING)

    def put(self, name: Hashable, value: Any) -> None:
        if name not in self.shape.children or self._run.is_read_only(self._layout):
            self.shape.give_up()
        self._layout.sharing.note_changed(self._site)
        self._run.bindings.changes[self._layout] = CHANGED
        (self._used if self._whole is None else self._whole)[name] = value

    def remove(self, name: Hashable) -> NoReturn:
        self.shape.give_up()

    def has(self, name: Hashable) -> bool:
        return name in (self.shape.children if self._whole is None else self._whole)

    def count(self) -> int:
        return self._count_stored() if self._whole is None else len(self._whole)

    def _count_stored(self) -> int:
        if isinstance(self.shape, ResizableShape):
            return int(self._run.read(self.shape.length))
        return len(self.shape.children)

    def iterate(self) -> Iterator[Any]:
        return iter(self.shape.children if self._whole is None else self._whole)

    def copy(self) -> Any:
        return self.shape.build(map(self.find, islice(self.shape.children, self._count_stored())))

    def read_all(self) -> Any:
        if self._whole is None:
            self._whole = self.copy()
            self._run.bindings.open_heap(self._layout).adopt(self._whole, self._site)
        return self._whole

    def call(self, name: str, *arguments: Any) -> Any:
        """Call a method of a list."""
        count = self.count()
        match (name, *arguments) if self._whole is None else ():
            case ("__len__",):
                return count
            case "__eq__" | "__ne__", other if len(other) != count:
                return name == "__ne__"
            case "__getitem__", int() as index if -count <= index < count:
                return self.find(index % count)
            case "__getitem__", int() as index:
                return [][index]  # raises
            case "__getitem__", slice() as indexes:
                return list(map(self.find, range(count)[indexes]))
            case "__setitem__", int() as index, item if -count <= index < count:
                return self.put(index % count, item)
        return getattr(self.read_all(), name)(*arguments)

    def prepare_write(self) -> Write:
        """Freeze the parts that the method has used."""
        run, heap = self._run, self._run.bindings.open_heap(self._layout)
        buffers: list[PartBuffer] = []
        others = list(self._list_unbuffered(buffers))
        objects = [value for _, _, value in others if type(value) not in SCALARS]
        proxies = [buffer for buffer in buffers if buffer.object is not None]
        if objects:
            run.pack(objects, self.place)  # this reads the proxies in them, which the heap cannot do
            containers = [
                *list_containers(objects),
                *list_repeated(objects),
                *(one.object for one in proxies),
            ]
            if len({*map(id, containers)}) < len(containers):  # one value might record that, but parts cannot
                self.shape.give_up()
            run.bindings.adopt_proxies()
        for buffer in proxies:
            heap.hold(buffer.object, buffer._site)
        written: dict[Place, Any] = {}
        for buffer, name, value in others:
            child = buffer.shape.children[name]
            frozen = value if type(value) in SCALARS else heap.freeze(value, buffer._find_site(name))
            for part, stored in (
                child.split(unpack(frozen)) if isinstance(child, Shape) else [(child, frozen)]
            ):
                written[part] = represent_stored(run.key_orders, part, stored)
        for buffer in buffers:
            for part, stored in buffer._list_resizing_writes():
                written[part] = represent_stored(run.key_orders, part, stored)
        if run.is_read_only(self._layout):  # it has changed something, which a whole value can report
            self.shape.give_up()
        return lambda: run.bindings.written_parts.update(written)

    def _list_resizing_writes(self) -> Iterator[tuple[Part, Hashable]]:
        if isinstance(self.shape, ResizableShape) and self._whole is not None:
            yield self.shape.length, len(self._whole)
            yield from self.shape.pad(len(self._whole), self._count_stored())

    def _list_unbuffered(self, buffers: list[PartBuffer]) -> Iterator[tuple[PartBuffer, Any, Any]]:
        """Collect the buffers that are still in their positions, and yield their other children."""
        buffers.append(self)
        for name, value in (self._used if self._whole is None else self.shape.match(self._whole)).items():
            if value is not None and (inner := self._inner.get(name)) and inner.object is value:
                yield from inner._list_unbuffered(buffers)
            else:
                yield self, name, value


def open_parts(run: Run, place: Place) -> PartBuffer:
    if place not in run.bindings.buffers:
        run.read(place)  # a property that only tests the shape is not vacuous
        layout = place.owner.layout
        site = layout.find_site(place.within, place.key) if place.within else layout.find_site(place)
        run.bindings.buffers[place] = PartBuffer(run, run.splits[place].shape, site)
    buffer: PartBuffer = run.bindings.buffers[place]
    return buffer


class PartList(TrackedList):
    def __init__(self, buffer: PartBuffer) -> None:
        super().__init__(buffer.shape.parts[0])  # not the place of a list variable that it may be in
        self._buffer = buffer

    def to_builtin(self) -> Any:
        return self._buffer.read_all().copy()

    def _call(self, name: str, arguments: tuple[Any, ...], *, is_mutating: bool) -> Any:
        plain = [list(one.iterable) if type(one) is Contents else one for one in arguments]
        return self._buffer.call(name, *plain)


class PartDict(LazyViews, TrackedDict):
    def __init__(self, buffer: PartBuffer) -> None:
        self._buffer, self._empty = buffer, {}
        self._collection = buffer.place  # type: ignore[assignment]

    @property
    def _entries(self) -> Any:
        return self._buffer

    def require_real(self) -> NoReturn:
        self._buffer.shape.give_up()


class _PartRecord(Proxy):
    """The base of the proxies of records and objects, whose classes have copies of the user's members."""

    _invalid_reason = "a mutable record"
    builtin = None

    def to_builtin(self) -> Any:
        return getattr(self, _BUFFER).copy()

    def require_real(self, *_: object) -> NoReturn:
        buffer: PartBuffer = getattr(self, _BUFFER)
        buffer.shape.give_up()

    __delattr__ = __hash__ = __dir__ = __getstate__ = require_real
    __dict__ = property(require_real)

    def __setattr__(self, name: str, value: Any) -> None:
        if type(vars(type(self)).get(name)) is not property:
            self.require_real()
        object.__setattr__(self, name, value)

    def __reduce_ex__(self, protocol: Any) -> Any:
        return self.to_builtin().__reduce_ex__(protocol)

    def __repr__(self) -> str:
        return repr(self.to_builtin())


def _make_proxy_class(shape: Shape) -> type:
    cls = shape.cls
    proxy_class = type(cls.__name__, (_PartRecord,), {"_imitated_class": cls})
    for name, member in list_class_members(cls).items():
        setattr(
            proxy_class, name, staticmethod(getattr(cls, name)) if type(member) is classmethod else member
        )
    for name in shape.children:
        setattr(proxy_class, name, _make_field(name))
    return proxy_class


def _make_field(name: str) -> property:
    return property(
        lambda proxy: getattr(proxy, _BUFFER).find(name),
        lambda proxy, value: getattr(proxy, _BUFFER).put(name, value),
    )
