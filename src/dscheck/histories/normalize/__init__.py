"""Undo the way in which a history was saved, so that the readers get clean input.

A gzipped log with the line `12:00:01 INFO {"f": "read"}`, for example, reaches the reader as `{"f": "read"}`.

    folders       selects the files of a history; `archives` extracts zip and tar files
    raw_input     opens a file, within the `size_limits`
    compression   decompresses it, and `histories.normalizing` then chains these conversions:
      text        to UTF-8
      docker      unwraps the output of a container
      pasted      removes ellipses and Markdown from a short Jepsen history
      objects     extracts JSON or EDN records from the lines
      clojure     extracts a history from source code
      logfmt      rewrites logfmt as JSON
      loggers     prepares Jepsen's text logs
    other_lines   decides whether a line without a record may be dropped
    lines         rewrites a stream line by line
    report        `Report`: the guesses, omissions and first error of one pass over a file

Each conversion streams `chunks` of bytes, and keeps the line numbers of the user's file. `head` is a copy of
the stream's beginning. `user_roles` is the option `columns`, as in {"process": "tid"}.
"""
