"""Finds the witness of a trial's violation, for its report and for shrinking."""

import numpy as np

from dscheck.consistency.reports.anomaly_groups import group_anomalies
from dscheck.consistency.verification import Verification
from dscheck.histories.history import OK
from dscheck.simulation.search.trial import Trial


def list_witness_rows(verification: Verification) -> list[int]:
    """Return the history rows of the report's first anomaly, which violates a requested level."""
    groups = group_anomalies(verification.level_results, verification.requested_levels)
    return list(groups[0].operations) if groups else []


def find_failure_time(trial: Trial) -> int:
    """Return when the failure showed, counted from the start of the plan.

    That is when the last operation of the witness ended, or else the run.
    """
    end, verification = trial.run.simulated_time, trial.check.verification
    if verification is not None and not trial.run.failure and (rows := list_witness_rows(verification)):
        history = verification.history
        if history.invoke_time is not None and history.return_time is not None:
            is_ok = history.outcome[rows] == OK  # another operation may have no end
            end = int(np.where(is_ok, history.return_time[rows], history.invoke_time[rows]).max())
    return end - trial.run.start_time


def list_witness_times(trial: Trial, *, whole_keys: bool = False) -> set[int]:
    """Return when the operations of the witness began, counted from the start of the plan.

    These are the times of the plan's steps that made them. But one step may make several operations in a row,
    such as a read and then a write, and only the first begins at the step's time. So if an operation ended
    just when one of the witness began, its start is included too, and so on. With `whole_keys`, all
    operations on the witness's keys count as the witness.
    """
    if (verification := trial.check.verification) is None:
        return set()
    history, rows = verification.history, list_witness_rows(verification)
    if not rows or history.invoke_time is None or history.return_time is None:
        return set()
    times = history.invoke_time[np.isin(history.key, history.key[rows]) if whole_keys else rows]
    found = set(times.tolist())
    while earlier := set(history.invoke_time[np.isin(history.return_time, times)].tolist()) - found:
        found |= earlier
        times = np.array(list(earlier))
    return {time - trial.run.start_time for time in found}
