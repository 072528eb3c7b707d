"""The formats of research checkers, one module for each. `reading` and `writing` have what they share."""
