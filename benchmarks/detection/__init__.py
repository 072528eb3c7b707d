"""How often dscheck finds a bug that is known by construction, and how often it gives a false alarm."""
