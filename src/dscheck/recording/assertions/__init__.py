"""The invariants of an application: `assert` statements of a workload, and assertions inside its programs.

In reading order:

    results       which assertions were reached, and the finding for one that fails
    workload      runs a workload's methods, and repeats those marked with `@eventually`
    backlog       extends their time limit for the work that the calls have left
    repetition    notices when such a method changes the data that it checks
    final_checks  runs `finish` for one node at a time
    discovery     finds the functions that a workload may call
    statements    recompiles `assert` statements, so that they are counted and keep their values
    shared_state  notices data that a workload carries from one simulated run to the next
    programs      reads what the Antithesis SDKs report from inside the nodes

An assertion's *label* names it in reports, and is the same in every run.
"""
