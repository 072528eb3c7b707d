"""Twins for `dscheck verify` on key-value stores with conditions, versions, ranges, expiry and watches."""
