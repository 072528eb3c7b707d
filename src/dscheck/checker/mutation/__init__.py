"""Mutation testing of models: small bugs are put into the steps, to see whether a property notices them.

    mutate.py           the entry point; checks all mutants
    parallel.py         does that in several processes, or on a cluster
    step_code.py        finds the functions that steps may call
    operators.py        lists the edits of each
    source.py           compiles an edited function
    switch.py           confines the edit to steps
    mutations.py        puts that code into the model, and takes it out again
    trial.py            searches one mutant, and classifies it
    outcome.py          a mutation, and the status of its mutant
    comparison.py       finds the behaviours that a survivor gains or loses
    state_keys.py       makes the states of two searches comparable
    distinguishing.py   describes a lost state by a few statements
    report.py           the result; terminal.py and page.py present it

The *original* is the unchanged model. A mutant is *caught* (killed) if a property fails, and *survives* if
none does although its behaviours differ from the original's. A comment `# survives: REASON` in the model
*accepts* a mutant that survives or is undecided. A *new run* is a behaviour that only the mutant has, and a
*lost* run or state is one that only the original has.
"""
