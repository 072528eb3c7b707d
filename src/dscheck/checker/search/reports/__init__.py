"""The wording of a result, and its export in formats for continuous integration."""
