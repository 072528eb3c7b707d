"""Read the table of a key-value store with versions, conditions or expiry as the data type `versioned-kv`.

    op   key  value  if_match  etag  status
    put  x    a                e1    200
    put  x    b      e0              412

The second row becomes `put(x, {"value": "b", "if_version": "e0"})`, with the result `{"succeeded": False}`.

The rows are first read as *plain* gets, puts and deletes, so that outcomes and unused columns are treated as
in any table. The other columns add *details*: fields of the arguments and results.

    recognition          the entry point, which runs the readers below
    names                lists the candidate columns for each role, by their headers
    log                  `Log`, the state that the readers share
    requests             values, conditions, times to live and leases
    version_conditions   If-Match and If-None-Match
    refused_writes       whether a condition was false
    replies              existence, counts, previous values and listings
    versions             versions and revisions; `version_patterns` and `version_order` test their cells
    watches              the events of watches
    translation          puts the details into the operations

A *command* is the name that was logged, such as `setnx`, and its function is the plain one, `put`. A *reply*
is the cell with what a call returned. A call is *refused* if it ran and its condition was false; that is a
result, and not a failure. An *entry* is a key with its value. A *tag* is an opaque version, such as an ETag,
whereas a store revision comes from one rising counter for all keys.

Arrays have one element for each operation, and hold value codes. A number is its own code, and codes from
COMPOUND up stand for texts. NIL (an empty cell) and UNSET (a field that is left out) are negative.
"""
