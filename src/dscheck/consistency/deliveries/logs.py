"""Checker of logs with offsets, such as Kafka's: finds lost, duplicated, aborted and reordered records.

If a, b and c were sent to the offsets 0 to 2, then `poll() -> [[0, a], [2, c]]` shows that b is lost.

Only certain anomalies are reported, one of each kind, named as in Jepsen's kafka workload.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping
from functools import cached_property
from typing import Final

import numpy as np

from dscheck.common.account import Doubt, Omission
from dscheck.common.formatting import plural
from dscheck.consistency.deliveries import log_losses, transactions
from dscheck.consistency.deliveries.indexed_log import IndexedLog, Occurrence
from dscheck.consistency.deliveries.log_cycles import find_circular_flow, report_cycle
from dscheck.consistency.deliveries.log_order import (
    explain_late_moves,
    find_inconsistent_offsets,
    find_nonconsecutive_polls,
)
from dscheck.consistency.deliveries.log_surplus import find_precommitted_reads, find_surplus_records
from dscheck.consistency.deliveries.messages import identify
from dscheck.consistency.deliveries.rewinds import Rewinds
from dscheck.consistency.deliveries.send_matching import explain_equal_values, guess_senders
from dscheck.consistency.deliveries.send_order import SendOrder
from dscheck.consistency.deliveries.skipped import Skip, find_skips
from dscheck.consistency.deliveries.unread import explain_unread, list_unread, mark_committed
from dscheck.consistency.level_result import Anomaly, Finding, Witness
from dscheck.consistency.log_records import LogRecord
from dscheck.consistency.reasons import Reason, Remedy
from dscheck.histories.history import FAIL, INFO, OK, History
from dscheck.histories.values import NIL

_MISSING_RECORD_ANOMALIES: Final = ("lost-write", "unseen", "torn-write", "poll-skip")
_INFORMAL_NAMES: Final = {
    "lost-write": "lost message",
    "unseen": "message that was never delivered",
    "duplicate": "duplicated message",
    "torn-write": "partially committed transaction",
    "G0": "write cycle",
    "G1a": "aborted read",
    "G1c": "circular information flow",
    "G1c-realtime": "circular information flow",
    "precommitted-read": "message read before its transaction committed",
    "unexpected": "message that was never sent",
    "inconsistent-offsets": "two messages at one offset",
    "nonmonotonic-send": "sends reordered",
    "nonmonotonic-poll": "consumer went back",
    "poll-skip": "consumer skipped a message",
    "forgotten-commit": "group behind its confirmed commit",
}


class LogChecker:
    def __init__(self, history: History) -> None:
        self._log = IndexedLog(history)
        self._without_steps = np.flatnonzero(
            history.calls("txn") & (history.argument == NIL) & (history.outcome == INFO)
        )
        """The unfinished transactions whose micro-operations were not recorded."""
        self._compactions = np.flatnonzero(history.calls("compact") & (history.outcome != FAIL))
        self._sent_count = sum(len(message.sends) for message in self._log.messages.values())
        self.is_vacuous = not self._log.polled

    def __str__(self) -> str:
        return f"{plural(self._sent_count, 'record')} sent, {len(self._log.polled):,} polled"

    def explain_untested(self, level: str) -> str:
        """Return why the history cannot violate a level that is not about counts; empty if it can."""
        log = self._log
        if level == "durable-acks":
            return self._rewinds.untested
        if level == "lossless":
            is_acknowledged = any(log.history.outcome[send.row] == OK for send in log.sent)
            return "" if is_acknowledged else "no record was acknowledged"
        if level == "in-order":
            # A second send could have been polled first, so one poll of its partition suffices.
            records = (log.acknowledged, log.polled, log.sent if log.polled else [])
            is_tested = any(len({record.key for record in some}) < len(some) for some in records)
            return "" if is_tested else "no partition shows the order of two records"
        sessions = {(int(log.history.process[send.row]), send.key) for send in log.acknowledged}
        if log.polled or len(sessions) < len(log.acknowledged):
            return ""
        return "no record was polled, and no process has two sends with offsets in one partition"

    def list_unpolled(self, *, are_needed: bool) -> list[Omission]:
        """Return `unpolled` as a row. `are_needed` says whether the level is about these records."""
        if (doubt := self.unpolled) is None:
            return []
        return [
            Omission("unread records", 1, doubt.reason, doubt.remedy, ignored=not are_needed, name=doubt.name)
        ]

    @cached_property
    def unpolled(self) -> Doubt | None:
        """The doubt about the committed records that no poll returned; None if there are none."""
        unread = list_unread(self._log, mark_committed(self._log))
        return explain_unread(self._log, unread, self._skips) if unread else None

    @cached_property
    def _skips(self) -> dict[LogRecord, Skip]:
        return find_skips(self._log)

    def find_lost(self) -> Finding:
        """Find acknowledged records that consumers passed without polling them."""
        log = self._log
        final = log_losses.compare_final_polls(log)
        finding = self._summarise(log_losses.find_missing(log, self._skips.values(), final))
        if finding.anomalies or finding.inconclusive:
            return finding
        # A record that only some final reads lack is not lost, but the system had not settled either.
        if final.lagging:
            sentence = log_losses.report_missing_at_end(log, *next(iter(final.lagging.items()))).sentence
            return Finding(
                inconclusive=Reason(
                    f"{sentence}; another final read has it, so a replica is behind", Remedy.POLL_TO_END
                )
            )
        if final.vanished:
            poll = log.format_poll(final.vanished[0])
            problem = f"an acknowledged record is lost: {poll}, but no final read did"
            return Finding(inconclusive=explain_equal_values(problem))
        return finding

    @cached_property
    def _rewinds(self) -> Rewinds:
        return Rewinds(self._log)

    def find_forgotten_acks(self) -> Finding:
        """Find groups that are behind an offset whose commit was confirmed."""
        finding = self._summarise(self._rewinds.violations)
        return finding if finding.anomalies else Finding(inconclusive=self._rewinds.doubt)

    def find_overtaken(self) -> Finding:
        """Find acknowledged records that no poll returned, although some poll reached their offsets.

        This is the consistency level `lossless`. Unlike `find_lost`, it does not require that one consumer
        passed the record. If bob polls offset 0, carl polls offset 2, and no poll returns the record at
        offset 1, only this method reports that record.
        """
        log = self._log
        if self.is_vacuous:
            return Finding(inconclusive=Reason("no record was polled", Remedy.POLL_TO_END))
        finding = self._summarise(
            log_losses.find_unpolled_below_furthest(log, log_losses.compare_final_polls(log))
        )
        if finding.anomalies or finding.inconclusive:
            return finding
        # A poll whose offset is unknown may be beyond any record of its partition.
        open_ended = {poll.key for poll in log.polled_without_offset if not log.locate([poll])}
        placed = {send for send in log.unreceived if send.key not in open_ended}
        unplaced = [send for send in list_unread(log, log.history.outcome == OK) if send not in placed]
        if not unplaced:
            return finding
        problem = f"the offsets do not show whether polling reached {plural(len(unplaced), 'unread record')}"
        remedy = "poll every partition to its end, and record all offsets"
        return Finding(
            inconclusive=Reason(f"{problem}: {log.format_send(unplaced[0])}; {remedy}", Remedy.NONE)
        )

    def find_duplicates(self) -> Finding:
        """Find records that were polled more often than they were sent, or before they were committed."""
        log = self._log
        has_transactions = log.history.calls("txn").any()
        dirty_reads = self._find_dirty_reads(log.senders) if has_transactions else []
        finding = self._summarise([*find_surplus_records(log), *dirty_reads])
        if finding.reason or finding.anomalies:
            return finding
        # Without their offsets, two polls of a message may show one record or two.
        repeated = (poll for poll in log.polled_without_offset if len(log.messages[identify(poll)].polls) > 1)
        reason = self._request_offsets(repeated)
        if not reason and has_transactions and len(log.senders) < len(log.polled):
            suspected = self._find_dirty_reads(guess_senders(log))
            reason = explain_equal_values(suspected[0].sentence) if suspected else None
        return Finding(inconclusive=reason)

    def _find_dirty_reads(self, senders: Mapping[LogRecord, LogRecord]) -> list[Occurrence]:
        return [*find_precommitted_reads(self._log, senders), *find_circular_flow(self._log, senders)]

    def check_isolation(self, *, reads: bool) -> Finding:
        """Check Adya's read uncommitted (no G0), or with `reads` read committed (no G1 either).

        A record that was never sent violates both levels. A duplicate violates neither, but leaves the order
        of the writes unknown.
        """
        occurrences = list(find_surplus_records(self._log))
        # Write-write dependencies need one offset for each record, and one record at each offset.
        is_unordered = (
            bool(self._log.polled_without_offset)
            or any(find_inconsistent_offsets(self._log))
            or any(case.name == "duplicate" for case in occurrences)
        )
        occurrences = [
            case for case in occurrences if case.name == "unexpected" or (reads and case.name == "G1a")
        ]
        edges = [] if is_unordered else transactions.list_write_writes(self._log.sends_with_offsets)
        occurrences += report_cycle(self._log, "G0", transactions.find_cycle(edges, "ww"))
        if reads:
            edges += transactions.list_write_reads(self._log.senders, self._log.polled)
            occurrences += report_cycle(self._log, "G1c", transactions.find_cycle(edges, "wr"))
        is_ambiguous = is_unordered or any(len(message.sends) > 1 for message in self._log.messages.values())
        inconclusive = (
            Reason("records have no unique sender or offset", Remedy.UNIQUE_VALUES) if is_ambiguous else None
        )
        finding = self._summarise(occurrences)
        return Finding(finding.anomalies, inconclusive=inconclusive or finding.inconclusive)

    def find_reorderings(self, *, per_process: bool = False) -> Finding:
        """Find disagreements about the order of records; `per_process` ignores real time between sends."""
        log = self._log
        sends = SendOrder(log, per_process=per_process or not log.history.ordered_in_time)
        finding = self._summarise(
            [
                *find_inconsistent_offsets(log),
                *sends.find_violations(),
                *find_nonconsecutive_polls(log),
            ]
        )
        if finding.anomalies:
            return finding
        has_order = len(log.sent) > 1 or len(log.polled) > 1
        reason = self._request_offsets(log.polled_without_offset) if has_order else None
        return Finding(inconclusive=reason or sends.explain_doubt() or explain_late_moves(log))

    def _request_offsets(self, polls: Iterable[LogRecord]) -> str | None:
        """Return the reason why these polls, which lack offsets, leave a check undecided; None if empty."""
        poll = next(iter(polls), None)
        if poll is None:
            return None
        return f"{self._log.format_poll(poll)}: record the offsets, or check the log as a queue"

    def _summarise(self, occurrences: Iterable[Occurrence]) -> Finding:
        """Return one anomaly per kind, with its first occurrence as the witness.

        A record without a sender is no proof if a transaction with unknown steps may have sent it. Nor is a
        missing record, if the log was compacted before the poll.
        """
        by_name, inconclusive = defaultdict[str, list[Occurrence]](list), None
        for case in occurrences:
            if case.name == "unexpected" and self._may_have_unknown_sender(case.records[0]):
                inconclusive = (
                    "the records with no known sender may come from an unfinished transaction whose steps "
                    "were not recorded"
                )
            elif case.name in _MISSING_RECORD_ANOMALIES and self._may_be_compacted(case):
                inconclusive = inconclusive or Reason(
                    f"{case.sentence}; a call of compact may have removed the record", Remedy.NONE
                )
            else:
                by_name[case.name].append(case)
        anomalies = []
        for name, cases in by_name.items():
            rows = sorted({record.row for record in cases[0].records})
            witness = Witness(operations=tuple(rows), sentence=cases[0].sentence, edges=cases[0].edges)
            anomalies.append(
                Anomaly(name=name, everyday=_INFORMAL_NAMES[name], witness=witness, count=len(cases))
            )
        return Finding(anomalies=tuple(anomalies), inconclusive=inconclusive)

    def _may_be_compacted(self, case: Occurrence) -> bool:
        """Whether a call of `compact` was invoked before the operations of a witness had completed."""
        history = self._log.history
        if not len(self._compactions) or not history.ordered_in_time:
            return bool(len(self._compactions))
        completed = max(history.returned[record.row] for record in case.records)
        return bool(history.invoked[self._compactions[0]] < completed)

    def _may_have_unknown_sender(self, polled: LogRecord) -> bool:
        """Whether an unfinished transaction without steps was invoked before this poll completed."""
        history = self._log.history
        is_earlier = history.invoked[self._without_steps] < history.returned[polled.row]
        return bool((is_earlier | (not history.ordered_in_time)).any())
