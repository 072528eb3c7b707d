"""Detection by `dscheck verify`: twins of histories, exported as services and tools write their logs."""
