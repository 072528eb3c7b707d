"""How each data type is checked: `data_type` has the interface, and `registry` lists its implementations."""
