"""The object under test: its members, the calls that clients make, and snapshots of their results.

* `members`: finds what clients can call.
* `object_graph`: finds what the object is made of.
* `operations`: calls, programs, and the record of a call.
* `snapshots`: copies results.
* `equivalence`: compares the copies.
* `variations`: masks the values that differ between equal runs.
* `result_fields`: relaxes the values that measure overlap.

A *snapshot* is an immutable, comparable copy of a result. An object without `__eq__`, such as a connection,
is *opaque*.
"""
