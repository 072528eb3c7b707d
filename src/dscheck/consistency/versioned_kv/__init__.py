"""The checker of `versioned-kv`: stores with versions, ranges, transactions, expiry and watches.

    check          runs the engine's search; the entry point
    witness        puts a violation into words
    readings       checks a pass again with stricter rules for versions
    version_zero   reads the expected version 0 as "absent", for one of those readings
    advice         suggests this type for a history that was checked as `kv`

`specifications.versioned_kv` defines the store's functions, its options and its terms.
"""
