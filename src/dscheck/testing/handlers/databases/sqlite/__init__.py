"""SQLite, which has no wire to relay. Instead, `sqlite3.connect` returns a subclass for the store's file.

* `statements`: which statements are steps, and their text for the report.
* `locks`: waits for a lock where SQLite would, but under the scheduler.
* `footprints`: asks SQLite which tables a statement uses.
* `client`: runs the statements of one connection as steps.
* `connections`: the subclasses of `sqlite3.Connection` and `sqlite3.Cursor`.
* `interception`: replaces `sqlite3.connect`.
* `tables`: reads all data.
* `store`: creates, saves and restores the file.
"""
