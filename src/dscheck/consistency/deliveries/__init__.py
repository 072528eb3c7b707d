"""Delivery guarantees of queues and logs: detection of lost, duplicated and reordered messages.

A search for a linearization of a drained queue is exponential, and would not say what was lost. So these
levels are checked by counting. An ack that names no element may settle any open delivery of its consumer;
whether all messages can then have been acknowledged is a problem of maximum flow.

    check           turns the findings of the two checkers into a result for each level
    queues          the checker of queues, which uses:
    queue_calls     indexes the puts and the takes
    settlements     matches acks and nacks with the deliveries that they may settle
    queue_losses    reports lost messages; accounting matches the messages with their last deliveries
    redeliveries    reports deliveries after a confirmed ack
    logs            the checker of logs, which uses all the other modules:
    send_results    finds the offsets in the results of sends
    messages        groups the sent and the polled records by partition and value
    consumers       follows the positions of consumers and their groups
    jepsen_clients  what the clients of Jepsen and Maelstrom do about their positions
    indexed_log     indexes the records
    log_losses      reports lost records; skipped finds those that a consumer passed
    unread          explains the other records that no poll returned
    log_surplus     reports duplicates, and records that were never sent or not yet committed
    log_order       reports disagreements about offsets, and polls out of order
    send_order      reports reordered sends; send_matching guesses which of equal sends wrote which record
    group_offsets   extracts the commits of groups, and the calls that show where a group is
    rewinds         reports groups that are behind a confirmed commit
    log_cycles      reports cycles of transactions; transactions has their algorithms

An *element* of a queue is a key and a value.

In the code for logs, a `send` or a `poll` is one `LogRecord`, and its `key` is its partition. Other terms:

- A *message* is a partition and a value. It may be sent several times, and has a *copy* at each offset that
  holds it. A send that returned an offset *claims* the copy there.
- A *consumer run* is the records that one process polled from one partition without a reset of its position.
- Where two successive records of such a run are not adjacent, the consumer has *passed* the offsets between.
"""
