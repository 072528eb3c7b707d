"""Message brokers and replicated logs."""
