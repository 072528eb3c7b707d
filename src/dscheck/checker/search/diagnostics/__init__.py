"""Facts about a search beside its verdict: its account, coverage, unbounded variables and costs."""
