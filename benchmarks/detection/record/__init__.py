"""The section for `dscheck record`: a replicated service, and the same with one bug.

    bug                    what the service does                       the bug takes effect when
    loses_unsynced_writes  never syncs its journal                     the leader returns without some data
    forgets_everything     does not read its journal                   the same
    stale_replica          a follower never reconnects, but is read    it lacks data that the leader has
    two_leaders            a follower leads while it is cut off        it accepts a change
    panics                 a node exits when it continues              it exits
    does_not_restart       a node does not start beside its pid file   it refuses

The service was written from the manual, without reading the recorder.
"""
