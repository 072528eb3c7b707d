"""Random walks on the mutants of the catalogue, at larger sizes."""
