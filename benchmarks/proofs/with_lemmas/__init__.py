"""Protocols whose proof for all sizes needs lemmas that are not inferred."""
