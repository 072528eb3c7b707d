"""A bucket of a user's S3-compatible object store.

In reading order:

    bucket      the system and its session
    settings    reads the URL and the credentials
    prefix      reserves a prefix for the run's objects, and removes them at the end
    connection  sends all requests

A request raises NoEffect if it certainly did nothing, ProtocolError if the reply breaks S3's rules, and
OSError otherwise. `ReplyError` is the OSError for a reply with an error status.
"""
