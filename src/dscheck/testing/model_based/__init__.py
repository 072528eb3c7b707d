"""Model-based testing: the parts that `conforms` and `dscheck conform` share. They do not need Hypothesis."""
