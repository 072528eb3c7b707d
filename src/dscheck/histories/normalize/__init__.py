"""The stage in front of the readers, which turns the ways of saving a history into the readers' clean input.

Each step streams, keeps the line numbers of the user's file, and records its guesses and omissions.
"""

# container  compression   gzip, xz, bzip2, zstd
#            archives      zip, tar
#            folders       selects the files of a history
# text       text          encodings and line ends
# records    lines         whole-line blocks; the lines that the user excludes
#            docker        unwraps Docker's json-file logs
#            other_lines   distinguishes harmless lines from damaged operations
#            objects       JSON and EDN objects among log lines
#            logfmt        rewrites logfmt as JSON
#            loggers       titles of Jepsen's logs, and its newer logger
#
# `report` holds what the steps found, and `stage` selects and chains them.
