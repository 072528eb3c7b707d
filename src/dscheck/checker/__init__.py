"""The model checker: searches the states of a protocol for a property violation."""

# Each package imports only from those above it:
#
#   notation/   the classes and decorators that models are written with
#   catalogue   finds a model class by its name or file
#   rules/      runs a model's methods on tracked state, and passes their footprints to the engine
#   traces/     counterexamples: built, explained, drawn, saved and replayed
#   search/     explicit and symbolic search, and proof by induction; each returns a result
#   mutation/   puts small bugs into a model, and searches each mutant
