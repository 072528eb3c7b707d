"""The kinds of remedy that later stages treat in a way of their own.

A reader declares the kind where it words the remedy. It is a string, so it fits `Omission.remedy` and
`Alternative.remedy`. The kind is not stored, since it concerns only the file that was read.
"""


class ColumnRemedy(str):
    """A remedy that says how to name or ignore a column or a field, which a converted file no longer has."""

    __slots__ = ()


class StatusRemedy(str):
    """A remedy that gives the option `outcomes` with the log's own words, which is simpler than a mapping."""

    __slots__ = ()


class ColumnAndStatusRemedy(ColumnRemedy, StatusRemedy):
    __slots__ = ()
