"""Delivery guarantees of queues and logs: detection of lost, duplicated and reordered messages.

`check.py` turns the findings of `queues.py` or `logs.py` into a result for each level. The other modules are
for logs:

    records.py         extracts the sent and the polled records
    messages.py        groups them by partition and value
    consumers.py       follows the positions of consumers and their groups
    indexed_log.py     indexes them
    log_*.py           each report one group of anomalies
    send_order.py      reports reordered sends
    send_matching.py   guesses which of several equal sends wrote which record
    skipped.py         finds the missing records that a consumer went past
    unread.py          explains the other records that no poll returned
    transactions.py    has the algorithms for the anomalies of transactions
"""
