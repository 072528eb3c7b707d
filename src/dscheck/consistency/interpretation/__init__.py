"""The passes between reading and checking, which decide what the operations mean.

`consistency.interpret` runs them in this order, once `consistency.workloads` has translated the calls of a
known workload:

    extras              leaves out the parts of watched calls that no data type has
      python_containers translates the methods of dicts, lists and deques
      queue_status      handles `qsize`, `empty` and the operator `in`
    swaps               turns a get-and-set into a compare-and-set
    function_names      renames synonyms, such as `tryLock` to `acquire`
    datatypes           detects the data type
    sizes               finds a collection's `size` and `is_empty`
    wrapped_results     takes the values out of the maps that reads return
    final_reads         validates the marks of final reads
    implicit_keys       finds keys that were recorded as arguments
    shapes              refuses malformed arguments
    initial_values      sets the initial value; initial_puts turns initial contents into calls
    excerpts            allows for a history that begins in mid-run
    acknowledgements    decides what the results of updates mean, with these for particular types:
      counter_results   a counter's values, row counts and revisions
      delete_results    whether a deleted key existed
      previous_values   whether a write returns the value that it replaced
    locks               distinguishes the kinds of locks
"""
