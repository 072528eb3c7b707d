"""The fault harness of `record` and `simulate`: runs a plan, waits for recovery, and gives the account."""
