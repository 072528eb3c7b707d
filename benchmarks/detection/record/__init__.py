"""The section for `dscheck record`: a replicated service, and the same with one bug."""
