"""SQL databases. `sql` has their base classes."""
