"""Make operations of parsed rows, each of which is an operation, an event or a step of a transaction."""
