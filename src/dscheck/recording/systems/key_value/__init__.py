"""Key-value stores and coordination services."""
