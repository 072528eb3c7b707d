"""What is special about checking each data type: the subclasses of `type_interface.data_type.DataType`.

registers      registers and key-value stores
counter, sets, sorted_set, queues, deque, log, locks, ids, payments, bank, rate_limiter, transactions,
versioned_kv
               the types of these names
"""
