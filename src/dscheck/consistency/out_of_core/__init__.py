"""Out-of-core linearizability: keys are checked separately, by locality (Herlihy and Wing, TOPLAS 1990)."""
