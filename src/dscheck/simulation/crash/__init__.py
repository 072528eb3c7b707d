"""`dscheck crash`: does a command keep its files intact after a kill, a power loss or a full disk?

The *command* changes a folder, and the *check* is a second command that succeeds if the folder is intact.
Both run on supervised machines, each of which has a copy of the folder at the path of the real one.

    crash           the entry point
    request         its options
    commands        the command lines and their environment
    folders         the user's folder
    contents        the content of a folder, as its differences from the user's
    machine         a machine with such a folder
    runs            runs the command, and lists its operations and points
    baseline        tests the command and the check without a fault
    selection       chooses the points, if there are too many
    faults          the states of the folder that each fault can leave; `power_losses` has those of one
    checks          runs the check on a state
    checkpoints     saves the points that have passed, for a later call
    diagnosis       names the missing sync, or the missing atomicity
    evidence        the account of what the runs did not cover
    result          the report

An *operation* is a change of the folder, a sync, output, or the command's exit. A *point* is a moment
directly before or after one. A *state* is the content of the folder, with what the command had printed.
"""
