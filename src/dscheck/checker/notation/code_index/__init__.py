"""The index of a model's code: the functions that it may run, and the objects that these can reach.

Every analysis of a model's code queries this index, `layout.code`, so that none depends on how a function is
imported or where it is kept. The index may have too much. What it may lack, it lists as an assumption.

    libraries.py       decides which modules are the user's
    imports.py         the imports inside functions
    contents.py        finds the code in values, and in the objects of libraries
    references.py      the edges: what one function, class, module or object refers to
    model_code.py      `ModelCode`, which follows them from a model
    bindings.py        query: the globals and constants that the code names
    flows.py           query: the variables whose values can reach a statement
    handlers.py        the blocks of a function whose errors it may hide
    proxy_uses.py      query: the variables whose proxies the code might notice

Terms:

    library      a module whose code is not examined: Python's, dscheck's, or that of an installed package
    reference    an edge from one object to another, with the name by which code reaches it
    gap          a reference that cannot be followed, as through `eval`
    unnamed      of a function: code can call it without its name, as through an operator, an alias or a dict
"""
