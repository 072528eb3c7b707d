"""A simulated key-value store with versions, and the speed of `dscheck verify` on its histories."""
