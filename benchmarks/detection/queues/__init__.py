"""The verdicts of `verify` on queues, against the truth of a simulated broker and a brute-force search.

    python -m benchmarks.detection.queues --runs 3000     wrong and undecided verdicts, by level
    python -m benchmarks.detection.queues --speed         CPU seconds for runs of 100,000 calls

broker       a broker with concurrent clients, timeouts, crashes and planted faults
comparison   checks one of its runs with dscheck, and with tests/history_checker/brute/queues.py
"""
