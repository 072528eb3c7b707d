"""Runs the body of a test once.

* `run`: sets up the scheduler, and calls the body.
* `group`: starts the handlers of one call of `concurrently`, and retries them after a fault.
* `frameworks`: adapts handlers to Django and Flask.
* `fixtures`: restores the data in fixtures.
* `mocks`, `outbox`: observe and restore the calls of mocks, and Django's mails.
* `bypasses`, `native_drivers`: notice work that is not scheduled.
* `records`: what a run leaves for the checks and the report.
* `source_lines`: finds the user's line behind a request.

With a database, no code is traced, and handlers switch only where they make a request or wait:

* `requests`: the scheduler for that, which also injects the faults.
* `polling`: when a handler that repeats its requests must let others run.
* `segments`: what a run has touched between two choices.
* `relayed`: extends it to the requests that come through the relay, with the help of `proxy_threads`.
* `programs`: extends it to the requests of other processes.
* `socket_reads`: extends it to waits for published messages, and for the responses of a program.
* `socket_loop`: the event loop for async drivers.
* `clock`: virtual time beside a server's real clock.
"""
