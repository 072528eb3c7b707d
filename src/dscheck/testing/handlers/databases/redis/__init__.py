"""Redis and Valkey. Each command is a step, and so is a whole script or transaction.

* `protocol`: the connection to the server, and the bytes of each message.
* `commands`: which commands are steps or can block, and their text in reports.
* `known`: the commands whose keys and timers are known.
* `footprints`: asks the server which keys a command uses.
* `keys`: saves, reads and ages the data.
* `clock`: translates the times in commands and replies.
* `guard`: confines clients to one database of a user's server.
* `session`: serves one client.
* `store`: starts or connects to the server.
"""
