"""The object under test: its members, the calls that clients make, and snapshots of their results."""
