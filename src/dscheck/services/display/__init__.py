"""How traces show the services. Only a trace imports these files; see checker/notation/presentation.py.

sql.py         rows by table, open transactions, and what a commit has changed
sql_locks.py   the locks that a transaction holds, and the one that it waits for
queue.py       the messages that are ready, in flight and dead
log.py         records by partition, committed offsets, and assignments
store.py       versions, replicas, the disk of Redis, and the cache of an informer
"""
