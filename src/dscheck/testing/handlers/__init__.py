"""Finds the races of unmodified request handlers, at a real database or in memory.

    @interleavings(db)
    def test_coupon():
        create_coupon(db.url)
        assert sum(concurrently(redeem, redeem)) == 1

The scheduler and the search are those of `scheduling/`, whose terms apply here too.

* `decorator`, `options`: the public entry points.
* `server`: `serve`, which starts a user's HTTP server.
* `command`: `command`, a handler that runs a program to its end.
* `search`: runs the serial orders and then the schedules, and confirms a failure.
* `exploration`, `reduction`: choose the schedules.
* `real_sleeps`: chooses those that are repeated for the database's clock.
* `execution/`: runs the body once.
* `databases/`: turns requests into steps, and saves, reads and restores data.
* `programs/`: starts and watches other processes.
* `django/`: points a Django project at those databases.
* `comparison/`: compares a run with the serial orders.
* `failures`: what is wrong with a run.
* `report`, `coverage`: the reports of a failure and of a pass.

Terms:

* The *body* is the test function. A *run* executes it once, under one schedule.
* A *handler* is an argument of `concurrently`, and a *group* is the handlers of one such call.
* A *request* is a statement or command for a database. It is a *step* if other handlers may run before it.
* A *serial order* runs the handlers of each group one after the other.
* A *fault* is a crash, a lost reply or a cancellation. A run has at most one, which counts as a preemption.
"""
