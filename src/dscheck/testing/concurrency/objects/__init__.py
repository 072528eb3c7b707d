"""The object under test: its members, the calls that clients make, and snapshots of their results.

Before the first run, `members` finds what clients can call, and `object_graph` what the object is made of.
`operations` defines calls and their records. `snapshots` copies results, `equivalence` compares the copies,
`variations` masks the values that differ between equal runs, and `result_fields` relaxes those that measure
overlap. After each run, `module_state` undoes lazy initialization. All of them use `introspection`.
"""
