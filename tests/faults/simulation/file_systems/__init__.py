"""Compares the power losses of `dscheck crash` with those of ext4 and XFS, on generated programs.

    guard           checks that a file system is the test's own, before it is shut down
    images          real file systems in image files
    calls           the steps of a program, as system calls
    snapshots       the content of a folder as text, and a check of durability
    manual_pages    the states that the manual pages allow
    programs        generates programs
    observation     the states that real file systems leave, and those that dscheck tries
    comparison      compares them

In `tests/`, `python -m faults.simulation.file_systems FIRST_SEED COUNT` compares more programs.
"""
