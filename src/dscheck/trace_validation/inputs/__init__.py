"""Reads logs as records, maps the records to readings, and orders them in streams.

    logs.py              splits a file into records
    line_records.py      records that remember their line's text
    itf_states.py        the JSON traces of Quint and Apalache (ITF)
    saved_trace.py       a counterexample that `explore --json` saved
    shiviz.py            text with vector clocks
    events.py            applies the mapping to each record
    default_mapping.py   the mapping for records that use the model's names
    streams.py           orders the events by lines, by vector clocks or by time
    time_fields.py       finds the field with the time stamps
    time_stamps.py       parses them
    time_zones.py        decides how to order those without a zone

A *field path* is the name of a record's field, with dots if it is nested, as in `meta.ts`.
"""
