"""Model-based testing: the parts that `conforms` and `dscheck conform` share. They do not need Hypothesis.

* `check`: the entry point.
* `walker`: steps through the model, with `path_cache`.
* `search`: finds a way to each path through the model's methods.
* `cover`: turns those into runs.
* `driver`: performs each run in the implementation, and compares the states.
* `python_driver`, `call_timer`: the driver for an adapter that is a Python object.
* `program_driver`, `process`, `json_values`: the driver for one that is a program.
* `accounting`, `result`: report what was covered.
* `export`: writes the runs to files instead of testing them.

Terms:

* The *adapter* is the user's code that performs a step in the implementation, and returns its state.
* An *instance* is a method or fault with fixed arguments, such as `acquire(c1)`. `tree` is its index in
  `System.instances`.
* A *path* (`Call`) is one way through an instance, identified by the values that it read and its choices. It
  is *disabled* if it ends at a false guard. Its *witness* is a state in which it is taken.
* A run (`Walk`) is a finite behaviour of the model. A *cover* is a few runs that take every action, path or
  transition.
* A search is *cut* if a limit stops it.
"""
