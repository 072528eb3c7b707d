"""Coroutines in processes. `await` is translated as `yield from`, and asyncio's event loop is modelled.

asyncio's locks, queues and timeouts are plain Python on top of futures and timers. Only those two are
modelled, so the rest runs unmodified, as any helper does.

    syntax.py         translates `await`, `async with` and `async for`
    awaitables.py     what that code calls; coroutines and asynchronous generators that a state can hold
    substitutes.py    `sleep`, `gather` and `wait_for`
    event_loop.py     the helper that runs the tasks of one process
    running_loop.py   what asyncio sees as its loop meanwhile
    futures.py        futures, tasks and timers
    finalizers.py     finds code that runs when an object is freed
    turn.py           the current turn, and the errors for what is not modelled

Terms:

    task    a coroutine that runs by itself: the outermost one of a process, or an argument of `gather`
    turn    what one step of such a process does: a task runs to its next pause, or a timeout expires
"""
