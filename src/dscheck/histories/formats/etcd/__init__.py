"""The histories of etcd's robustness tests.

    reading           describes the format, and is the entry point
    calls             translates each record into a `Call` of a `versioned-kv`
    values_only       builds a simpler history from those, without revisions
    missing_clients   checks that the report is complete

A *report* is the folder that a test writes, with a folder `client-N` for each client. A revision is etcd's
store revision, which a writing request raises by at most 1. The steps of a call are the micro-operations of a
transaction, or else the request itself.
"""
