"""Public names keep working, and stored files keep opening."""
