"""Whether simulated runs repeat, and how fast they are, in five languages."""
