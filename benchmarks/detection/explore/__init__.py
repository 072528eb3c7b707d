"""The section for `dscheck explore`: correct models, and the same with one modelling mistake."""
