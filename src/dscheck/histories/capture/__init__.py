"""Record the calls of a Python program as a history, and interpret what was recorded.

    recorder            `Recorder`, the user's interface
    log_file            writes its events in the background

`Recorder.watch` records every call of an object, with these modules:

    known_classes       derives the data type and the initial state from the object's class
    proxies             wraps its methods
    parameters          splits the arguments of a call into key, value and options
    read_errors         decides whether an exception may mean "not found"
    options             when the history is checked, removes the options and notes what they may have done
    option_effects      guesses that from an option's name
    conditional_calls   resolves conditional writes, and reads with a default

An *option* is an argument that is neither the key nor a value, such as `ttl=5`. The built-in data types take
none. A *snapshot* is the JSON text of a value, taken at once because the program may change the value before
the event is written.
"""
