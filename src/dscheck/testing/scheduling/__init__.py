"""Deterministic schedulers for threads and asyncio tasks, and the replacements for locks and clocks.

Both race checkers, `concurrency/` and `handlers/`, run the user's code with them.

* `introspection`: inspects objects without running their code.
* `bytecode`, `outlines`: what the code of a function shows, on any version of Python.
* `budget`: counts work instead of time.
* `module_state`: undoes lazy initialization after each run.
* `actors`: the identities of clients and threads.
* `schedules`: the choices of a run, and their preemption-bounded search.
* `scheduling_points`: the instructions before which threads may switch.
* `virtual_time`: the clock of a run.
* `call_inputs`: a call's random values and clock readings.
* `threads`: runs one thread at a time, on those of `gated_threads`.
* `tasks`: the event loop, which does the same for asyncio callbacks.
* `executed_lines`: the log of a run.
* `gil`: marks the switches in that log that CPython would not make.
* `long_calls`: cheap tracing of long loops, and the detection of spinning.
* `watchdog`, `stack_frames`: interrupt a run that takes too long.
* `patched_locks`, `patched_clocks`, `own_threads`: replacements that wait in the scheduler.
* `patching`: installs them during a test, in the places that `bindings` finds.

Terms:

* Code is *under test* unless it belongs to the standard library or to a test tool.
* A *scheduling point* (a `step` in the code) is a place at which the running thread may be preempted.
  *Traced* code is followed with `sys.settrace`, and has such points; a call of any other code is atomic.
* Wherever several things could run, the scheduler makes a *choice* among numbered options. Option 0 is the
  default, which keeps the current thread running if it can. A *schedule* lists the deviations from it.
* A *timer* is a sleep or a timeout. A sleep may end at any moment. A timeout expires when nothing else can
  run; if the schedule lets it expire before, it is *early*.
* If many timers expire while no call begins or ends, the clock is *fast-forwarded* in growing jumps. After
  the last one it is *exhausted*, and the remaining calls count as blocked forever.
* A client is *parked* while a replay holds its call at a wait, so that another call can run first.
"""
