"""Proofs of invariants by induction, with Z3.

prove.py              the entry point, which runs the phases
automatic.py          the phases that need no lemma of the user's
further_searches.py   the searches at the given size, and at others
all_sizes/            translates the model, and infers lemmas that cover all sizes
one_size/             proves the user's lemmas at one size, from footprints
solving.py            the calls of Z3
proof.py              `Proof`, and its report
inference_report.py   the parts of that about all_sizes/
"""
