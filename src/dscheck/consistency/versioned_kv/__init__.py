"""The checker of `versioned-kv`: stores with versions, ranges, transactions, expiry and watches."""
