"""The data type `versioned-kv`."""
