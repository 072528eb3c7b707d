"""Mappings: users' functions that translate the records of a log into operations.

    reading     the entry point, which applies a mapping to a log
    running     calls the mapping on each record, and collects what it returns
    fields      the records that it gets, which note the fields that it reads
    splitting   splits a field into further fields, for `fields_of`
    events      pairs invocations with returns
    building    makes a table of the operations, and so a history
    draft/      writes a first mapping for the user to edit

An *item* is what a mapping returns: a whole operation (`Op`), or an event (`Invoke` or `Return`). Each
keyword of `Op` is a column role. A cell is the content of one field in one record, and is MISSING if the log
does not give it.
"""
