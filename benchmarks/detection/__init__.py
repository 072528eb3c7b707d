"""How often dscheck finds a bug that is known by construction, and how often it reports one that is not there."""
