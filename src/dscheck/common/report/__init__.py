"""Reports. A command builds one `tree.Report`, which the back ends `text`, `html` and `junit` render."""
