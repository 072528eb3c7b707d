"""What users of other tools call the things that the manual explains.

A term that a section already has needs no place here. Nor does one in the keywords of index.md, in the label
of a link to the section, or in a row of from-tla.md with such a link.
"""

from typing import Final

SYNONYMS: Final = {
    # Writing a model
    "notation#models-and-nodes": (
        "actor, role, machine; create or spawn dynamically; global, environment state; quorum, majority"
    ),
    "notation#initial-states": "Init, multiple, nondeterministic or arbitrary start states",
    "notation#parameters-and-budgets": (
        "CONSTANT, const, cfg, configuration, override from the command line, ASSUME; CLI argument"
    ),
    "notation#subclasses-and-modules": "EXTENDS, import, split into files, library, override a definition",
    "notation#actions": (
        "nondet, oneOf, any, either, pick a random element or value, choice; precondition; runtime error"
    ),
    "notation#quantifiers": "forall, exists, existential, universal, powerset, subset, range",
    "notation#messages": "event, payload, handler, send, broadcast, multicast, inspect the mailbox, defer",
    "notation#variables": (
        "data types and structures: struct, record, map, array, sequence, string, float, nested; sum, "
        "option, variant"
    ),
    "notation#order": "deterministic iteration order",
    "notation#processes": "recursion, recursive procedure, local variable",
    "from-tla#state-and-steps": "CHOOSE, EXCEPT, UNCHANGED, DOMAIN, operator, syntax",
    "from-tla#what-has-no-counterpart": (
        "unsupported; translate, compile or import an existing spec; weight, probability"
    ),
    "processes": "thread, serial or atomic block, pc, procedure, await, blocking, while loop, interleaving",
    "processes#wait-for-a-message": "blocking receive, defer or ignore an event",
    "processes#crashes": "thread dies in the middle, between statements",
    "calls": "RPC, request and response, external API or service, success or failure",
    "calls#parts": "INSTANCE, instantiate, compose, composition, modular, reusable component",
    "real-code": (
        "foreign function, existing code, actual implementation, external library, operator override"
    ),
    "async": "coroutine, future, promise",
    "networks-and-faults": "failure injection, at most f failures, duplicate delivery, lossy, drop packets",
    "networks-and-faults#networks": (
        "ordered, unordered, in order, out of order delivery; channel, mailbox; duplicates"
    ),
    "networks-and-faults#crashes": (
        "ephemeral, persistent state, stable storage; reboot, recover, halt, fail-stop"
    ),
    "networks-and-faults#losses": "lossy, unreliable, dropped packets, message loss, lost messages",
    "networks-and-faults#partitions": "network split, disconnect, isolate, link failure",
    "networks-and-faults#pauses-disks-and-byzantine-nodes": "malicious, adversary, attacker, faulty",
    "clocks": "timer, real time, timed, delay, expire, heartbeat",
    # Properties
    "properties": "safety assertion, monitor; select a single invariant; spec machine, observer",
    "properties#invariants-and-goals": (
        "witness, example, reachable, reachability, possible, exists; ghost, auxiliary; earlier, past"
    ),
    "properties#step-properties-a-variable-never-decreases": (
        "transition assertion or invariant, previous and next state, old value, primed, monotonic, increases"
    ),
    "properties#deadlocks-and-terminal-states": (
        "deadlock reached; disable, turn off; termination, done, final state, end of execution, postcondition"
    ),
    "properties#check-a-model-from-python-or-pytest": "programmatically, API, as a library, embed, script",
    "liveness": "temporal property, progress, livelock, always possible, hot and cold states of a monitor",
    "liveness#termination-and-starvation": (
        "leads to, response follows request, infinitely often, converge; hot state; back to state, cycle; "
        "always eventually"
    ),
    "liveness#fairness": "WF, SF, unfair, temporal property violated by stuttering",
    "liveness#limits": "violation missed, not found; unsound with a state constraint or limited depth",
    "temporal-formulas": "nested temporal operators, TLA, until; property of a whole trace or behaviour",
    "temporal-formulas#assume-something-about-the-environment": "partial synchrony, GST, eventually reliable",
    "linearizability": "linearizability tester, consistency of a spec, client operations",
    "refinement": "implements a high-level spec, abstraction, equivalent specs",
    "mutation-testing": "invariants too weak or strong enough, catch bugs, sanity check, confidence, trust",
    "proofs": "inductive invariant, TLAPS, theorem, unbounded, parameterized, arbitrary number, SMT",
    "proofs#if-the-proof-does-not-close": "CTI, strengthen an invariant that is not inductive",
    # Searching
    "large-models": (
        "state space explosion, huge, infinite, never finishes, runs forever; time limit, stop after "
        "minutes, seconds"
    ),
    "large-models#bounds": (
        "limit the length or number of steps, max steps, max actions, boundary, bounded; restrict, finite, "
        "diameter"
    ),
    "large-models#make-the-model-smaller": "reduce the state space, explosion, blow up",
    "large-models#random-walks": (
        "simulator, simulation mode, random exploration, samples, schedules, iterations, fuzz, DFS, "
        "depth-first, longer traces, minimize"
    ),
    "large-models#symbolic-search": "Apalache, BDD, SMT, SAT",
    "slow-models": (
        "performance, faster, takes hours, too long; profiler, expensive, cost, bottleneck, optimize"
    ),
    "long-searches": (
        "CPU cores, threads, parallel, multicore; pause, recover, restart, interrupted; progress; ETA, "
        "remaining"
    ),
    "long-searches#more-states-than-fit-in-memory": "out of memory, RAM, heap, OOM, spill to disk",
    "long-searches#several-sizes": "different values of constants, multiple configurations, batch",
    "clusters": "distributed mode, multiple machines, cloud",
    "reductions": "exclude or ignore an auxiliary variable, fingerprint, hash, equivalent states",
    "reductions#symmetry": (
        "symmetry set, model values, permutations, identical, representative; temporal property"
    ),
    "reductions#merged-steps": "partial order reduction",
    # Results
    "counterexamples": (
        "understand an error trace; diff, what changed; which conjunct, clause; shortest, minimal"
    ),
    "counterexamples#draw-it": (
        "visualize, visualizer, Graphviz, picture, image, plot, state space graph, chart"
    ),
    "counterexamples#export-it-as-json-or-itf-or-to-standard-output": (
        "dump, dumpTrace, save, parse, machine-readable"
    ),
    "counterexamples#replay": "load, rerun, reproduce a trace or schedule",
    "counterexamples#keep-it-as-a-test": (
        "turn a counterexample into a regression or unit test; deterministic"
    ),
    "counterexamples#several-violations": (
        "continue after the first error or bug; all, every, multiple counterexamples; which invariants "
        "failed, broke"
    ),
    "debugging#print-a-value-or-annotate-a-step": "PrintT, println, debug output, logging",
    "debugging#hide-a-variable-in-a-trace": "filter, omit, noise, show only some variables, ALIAS",
    "debugging#evaluate-an-expression-along-a-trace": (
        "trace explorer, watch, derived value, error trace, ALIAS"
    ),
    "debugging#coverage-find-out-why-something-never-happens": (
        "dead, unreachable code; action never taken, fired or executed; statistics, distinct values"
    ),
    "stepping": "REPL, explorer, playground, Toolbox, GUI, web UI, interactive, manually",
    "stepping#search-from-a-state": "start from a given, specific or intermediate state",
    "stepping#test-a-scenario-in-python": "unit test, fixed sequence of actions, run, then, expect",
    "verdicts": "exit status, return code",
    "verdicts#vacuous-truth": "vacuity, passes trivially, premise or antecedent never true, no properties",
    "verdicts#what-holds-assumes": "guarantee, sound, passes but still has bugs, fingerprint collision",
    "continuous-integration#every-night": "nightly, overnight, soak test, in a loop",
    "installation#platforms": "Windows, Mac, Apple, ARM, operating system",
    "continuous-integration#reports-for-the-ci-system": "XML, annotations",
    "continuous-integration": "CI, workflow, pipeline, headless, from the command line",
    "itf#runs-for-a-test-driver": "MBT, generate many traces, action taken, nondet picks",
    # Implementations
    "conform": (
        "MBT, generate test cases, implementation or code matches the spec, conformance, Quint Connect"
    ),
    "follow": "PObserve, trace checking, validate production logs or execution traces, runtime monitoring",
    "code-to-test": "model check a real implementation or existing program; LLM, AI agent",
    # Histories
    "checking#timeouts-errors-and-crashed-clients": (
        "info, fail; indeterminate, unknown outcome; pending, incomplete, failed operation; no response or "
        "return"
    ),
    "checking#initial-values-and-logs-that-begin-in-mid-run": "initial state, start, nil, existing data",
    "checking#latency-throughput-and-concurrency": "perf, response time, percentile, rate, availability",
    "history-reports": (
        "why not linearizable, illegal, invalid; explain, understand, debug; offending operations"
    ),
    "history-reports#visualize-the-history": "visualization, diagram, colours, annotations",
    "history-reports#get-the-linearization": (
        "longest linearizable path, partial linearization, sequential order"
    ),
    "history-reports#is-it-a-false-alarm": (
        "false positive, spurious, wrong answer, rejects a correct history"
    ),
    "large-histories": "analysis takes forever, hangs, never finishes; performance, faster, timeout",
    "large-histories#if-it-runs-out-of-memory": "RAM, heap, OOM",
    "undecided": "valid unknown, inconclusive",
    "your-own-type": "custom model, data structure, step function, sequential specification",
    "your-own-type#nondeterministic-types": "multiple possible next states",
    "your-own-type#several-keys": "partition operations by key, independent, compositional, multi-key",
    "consistency-levels": "consistency model, read your writes, monotonic reads, stale reads",
    "levels#timestamps": "commit timestamp, version order",
    "key-value-stores": "revision or version numbers, ETag, compare-and-swap",
    "isolation-levels": "Elle, txn, serializability, anomaly",
    "isolation-levels#choose-a-workload": "list-append, rw-register, unique values",
    "history-format#times": "timestamp, monotonic or wall clock, resolution",
    "history-format#an-event-per-line": "invocation and completion; extra fields, metadata of an operation",
    "from-jepsen#workloads": "test a distributed lock or mutex, bank, counter, set, queue",
    "other-languages": "Go, Java, Rust, C, JavaScript; not Clojure; log operations",
    # Tests under faults
    "faults#faults": (
        "nemesis, nemeses, chaos, clock skew, lazyfs, unsynced writes, corruption; SIGSTOP, SIGKILL, hammer "
        "time; inject a slow disk or fsync, a slow or flaky network"
    ),
    "faults#variants": "isolate the primary or leader; majority, minority, asymmetric network partition",
    "record": "fault test on localhost, without Docker, SSH or virtual machines",
    "record#set-the-load": "concurrency, number of threads or workers, single client; time limit, duration",
    "record#inject-faults": "nemesis interval, schedule; combine nemeses",
    "record#check-a-saved-run-again": "analyze, reanalyze a stored test",
    "running-servers": "existing, deployed, remote, managed, hosted cluster",
    "your-own-server": "write a client, DB setup, new or custom database",
    "your-own-server#add-snapshots-upgrades-wiped-disks-or-membership-changes": (
        "reconfiguration, add or remove members, join, leave"
    ),
    "your-own-workload": "generator, custom operations or checker",
    "simulated-servers": "deterministic, repeatable, reproducible, flaky",
    "simulate#survive-crashes": "kill or restart a Maelstrom node",
    "simulation-reports#see-what-happened": "debug, node logs, stderr, Lamport diagram",
    "first-race": "race condition, concurrency bug",
}
"""Further words by which a section is found. Endings do not matter, and a question may have any of them."""

_MODEL_CHECKERS: Final = (
    "TLA+ TLC PlusCal Quint Apalache FizzBee Stateright, spec, specification, model checker"
)
TOOLS: Final = {
    "models/": _MODEL_CHECKERS,
    "from-tla.md": _MODEL_CHECKERS,
    "reference/notation.md": _MODEL_CHECKERS,
    "histories/": "Jepsen Knossos Elle Porcupine, history checker",
    "faults/": "Jepsen Maelstrom",
}
"""Further keywords of the pages whose paths start so. To name a tool thus favours the pages on its tasks."""

OPERATORS: Final = {
    "[]<>": "always eventually",
    "<>[]": "eventually always",
    "<>": "eventually",
    "[]": "always",
    "~>": "leads to",
    "\\A": "quantifiers",
    "\\E": "quantifiers",
}
"""The names of TLA+'s symbols, which a search for words would ignore."""
