"""Tables with which the engine merges equivalent states: by symmetry, or by a @view."""
