"""Check the isolation levels of transactions, from read uncommitted to strict serializability.

    check              the entry point, which chooses the algorithm
    transactions       inspects the micro-operations, and copies them into the engine
    initial_elements   removes the initial elements of lists
    unrecorded_writes  removes from the reads what missing transactions wrote
    dependency_graph   searches for cycles, with the part of the version order that reads show
    anomalies          names them, and has the table of shapes
    explanations       describes their edges
    registers/         searches for a version order, if reads do not show enough of it
    search_budget      rations the time of those searches
    timestamps         replays the transactions in the order of the database's timestamps
    bank               checks transfers between accounts
    bank_bounds        refutes a long history of them without a search
    mixed_objects      checks transactions on several kinds of objects
    failed_writes      notes that an anomaly may be an aborted read instead
    lost_writes        adds the writes that the final reads lack to a violation

A `Level` of `definitions.isolation_levels` is a base, such as serializable, and an order that it must also
respect: none, that of each session, or real time. Edges have Adya's kinds: the target overwrote the source's
write (ww), read it (wr), or overwrote what the source read (rw). A "predicate" edge is an rw edge from a
predicate read, or scan. Other terms:

- A *shape* is a class of cycles, such as G-single. A level forbids *patterns*: a shape, and an order whose
  edges the cycle may use too.
- The *facts* of a history are the keys that each transaction wrote, and the writer of each read. A read is
  *ambiguous* if several transactions wrote the value that it returned.
- A *finding*, or direct anomaly, needs no cycle. An example is a read of an aborted write.
- A *gap* is missing information, such as an unknown writer. With a gap, a level can be refuted but not
  proved.
- An *unmatched read* is the implicit read of a key that a scan did not return.
"""
