"""PostgreSQL behind the relay.

A *backend* is a connection to the server. A *hidden* statement is one that the relay runs on a client's
backend, and whose replies the client does not get.

* `store`: creates the database, and saves, reads and restores it.
* `schema`: lists the objects of the database, and drops new ones.
* `tables`: reads and rewrites tables and sequences.
* `large_tables`: finds the changed rows of a large table.
* `server`: logs in to the server, and keeps backends for reuse.
* `backend`: sends messages, and collects their replies.
* `session`: a client's login, and its cancel requests.
* `conversation`: divides a client's messages into requests.
* `transaction`: decides which statements are steps.
* `prepared`: follows prepared statements and portals.
* `exchange`: one request, with its timeouts.
* `footprints`: asks the server what a statement has touched.
* `functions`: finds the functions that a footprint does not cover.
* `routines`: adds pauses to PL/pgSQL.
* `blocking`: finds blocked backends and deadlocks.
* `statements`: splits and classifies SQL.
* `values`: parameters and results for the report.
* `messages`: the wire format.
"""
