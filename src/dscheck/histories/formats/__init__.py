"""History formats: a reader for each, and a writer for some. `reading.FORMATS_BY_NAME` has their interface.

    detection        recognises the format of a file
    native/          dscheck's own format
    jepsen/          Jepsen's EDN, JSON and text logs
    etcd/            the reports of etcd's robustness tests
    lincheck/        the results in a report of Lincheck
    academic/        the formats of research checkers
    columns/         any table, such as CSV; it infers what the columns mean

The engine parses the native format and Jepsen's. They share:

    json_names       scans field names, to distinguish their JSON files
    engine_columns   runs the engine's parser, and turns its output into a `History`
    log_entries      flattens a history into events, for the writers
"""
