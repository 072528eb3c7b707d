"""The fields of the input and output structs that users of Porcupine write, as normalised names."""

from typing import Final

from dscheck.common.lexicon.words import word_set

KIND_FIELDS: Final = word_set("kind type optype opkind action")
"""The function, if no field has a usual header for that."""
WRITE_FLAGS: Final = word_set("put write set isput iswrite isset")
"""Flags of the input that are true for a write, and false for a read."""
READ_FLAGS: Final = word_set("get read isget isread")
"""Flags of the input that are true for a read, and false for a write."""
VALUE_FIELDS: Final = word_set("value val")
"""The value that a call writes or returns."""
OLD_FIELDS: Final = word_set("arg1 from old oldval oldvalue expect expected expectedvalue compare")
"""The value that a compare-and-set expects."""
NEW_FIELDS: Final = word_set("arg2 to new newval newvalue")
"""The value that a compare-and-set writes."""

SUCCESS_FIELDS: Final = word_set("ok success")
"""Flags of the output, whose meaning may depend on the function."""
SWAP_FIELDS: Final = word_set("swapped succeeded applied")
"""Flags that say whether a compare-and-set wrote."""
PRESENCE_FIELDS: Final = word_set("exists exist found present")
"""Flags that say whether the key had a value."""
UNKNOWN_FLAGS: Final = word_set("unknown pending indeterminate timeout timedout")
"""Flags that say that a call got no reply."""
