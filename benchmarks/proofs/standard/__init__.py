"""Eight standard benchmarks of invariant inference. A model that had not seen the prover wrote them."""
