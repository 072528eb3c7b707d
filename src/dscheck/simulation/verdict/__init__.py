"""Checks the record of one run, and draws it.

In reading order:

    checking        checks a run at its `levels`, and corrects that for its `final_reads`
    recorded_check  the same for a run of `record`, real or simulated
    diagram/        draws a run
"""
