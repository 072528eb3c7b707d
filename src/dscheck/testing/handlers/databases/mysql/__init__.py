"""MySQL and MariaDB. Each statement that reads, writes or releases locks is a step.

* `packets`: the framing and the integers of the protocol.
* `login`: the handshake with a client.
* `values`: decodes parameters and rows, for reports.
* `replies`: finds the end of a reply, and its result.
* `statements`: what the text of a statement says.
* `server`: a database, and an account that can reach no other.
* `waits`: asks the server which sessions are blocked.
* `footprints`: finds the tables that a statement can reach.
* `functions`: finds the calls that a footprint does not cover.
* `snapshot`: saves, reads and restores the schema and the data.
* `routines`: adds pauses to stored routines.
* `diagnostics`: keeps a statement's row count and warnings across a hidden commit.
* `session`: serves one client.
* `store`: puts these together.
"""
