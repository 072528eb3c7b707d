"""The databases at which handlers are interleaved.

* `base`: what each database implements.
* `lookup`: `database()`, which chooses one by a name or URL.
* `steps`: how a request gets its turn.
* `footprints`: what a request has touched.
* `sessions`: what each wire protocol implements.
* `routines`: where stored routines pause, so that their statements are steps.
* `relay`: stands between the clients and the servers.
* `peers`: which user a client of the relay is.
* `sqlite/`, `postgres/`, `mysql/`, `redis/`: the databases.
"""
