"""The options that several commands have, each with its flags, its kind of value and its meaning.

A command uses one as it is, or calls `adapt` to add a remark, a default or bounds of its own.
"""

from typing import Final

from dscheck.common.options import Option

# What is checked

ACCEPT: Final = Option(
    "Checks",
    "text",
    "Pass despite the doubt of this name, which the report gives; repeatable.",
    is_repeatable=True,
)
ALLOW_VACUOUS: Final = Option("Checks", "flag", "Accept all doubts, even that the run tested nothing.")
STRICT: Final = Option(
    "Checks",
    "flag",
    "Report 'undecided' instead of 'holds' if any input was only sampled, or was neither used nor "
    "explicitly ignored.",
)
CONSISTENCY: Final = Option(
    "Checks",
    "text",
    "Check this level, such as linearizable or postgres:repeatable-read; repeatable. "
    "`dscheck verify --levels` lists them.",
    metavar="LEVEL",
    is_repeatable=True,
)
DATA_TYPE: Final = Option(
    "Checks", "text", "Data type, such as cas-register, queue or ./mine.py:Spec.", flags=("--model",)
)
PROPERTIES: Final = Option(
    "Checks", "text", "Check only this property; repeatable.", flags=("--property",), is_repeatable=True
)
MUTANT: Final = Option("Checks", "text", "Use this mutant: a variant of the model with a deliberate bug.")
DEADLOCK: Final = Option(
    "Checks",
    "switch",
    "Report a state with no enabled action as a deadlock, unless an @ends method marks it as terminal.",
    default_text="on if the model has an @ends method",
)
AUDIT: Final = Option(
    "Checks",
    "choice",
    "How many of the model's method calls to repeat, to detect undeclared state and nondeterminism.",
)

# Searches of a model

ENGINE: Final = Option(
    "Engines",
    "choice",
    "Explicit-state search, symbolic search (decision diagrams), or both in parallel (auto).",
)
LAYERS: Final = Option(
    "Engines",
    "switch",
    "With the symbolic engine, search breadth-first, which gives depths, instead of by saturation.",
    default_text="on with --depth, --states, --coverage or a @bound",
)
SYMMETRY: Final = Option("Engines", "choice", "Symmetry reduction over interchangeable nodes.")
WALKS: Final = Option("Random walks", "integer", "Take N random walks through the model.")
SEED: Final = Option("Runs", "integer", "Seed of the random choices.", minimum=0)

# Tests under faults

NODES: Final = Option("System", "integer", "Number of nodes.")
PROGRAM: Final = Option(
    "System",
    "text",
    "The server's executable, or its folder.",
    metavar="PATH",
    default_text="the one on the PATH",
)
ISOLATION: Final = Option(
    "System", "text", "The guarantee to request from the system.", flags=("--isolation",), metavar="LEVEL"
)
FAULT: Final = Option(
    "Faults",
    "choice",
    "Inject this fault; repeatable.",
    flags=("--fault",),
    metavar="FAULT",
    is_repeatable=True,
)
WORKLOAD: Final = Option("Workload", "text", "The name of the workload.", flags=("--workload",))
DURATION: Final = Option(
    "Runs", "duration", "Duration of a run, before its recovery, such as 10s or 5m.", flags=("--for",)
)
REAL_TIME: Final = Option(
    "Nodes", "flag", "Run without the supervisor, in real time. Such runs do not repeat."
)
RATE: Final = Option("Runs", "number", "Most workload steps per second, of all clients together.")
RUNS: Final = Option("Runs", "integer", "Number of simulated runs.")
SHRINK: Final = Option("Limits", "integer", "Most runs for shrinking a failure; 0 turns it off.", minimum=0)
RECOVERY_TIMEOUT: Final = Option(
    "Limits", "duration", "Time limit for the system to work again after a fault."
)

# Input

FORMAT: Final = Option(
    "Input", "choice", "Format of the input.", flags=("--format", "--from"), default_text="detected"
)
MAPPING: Final = Option(
    "Input", "text", "Python file with a function that translates the records of any log.", metavar="FILE"
)

# Limits

DEPTH: Final = Option("Limits", "integer", "Most steps in a run of the model.", minimum=0)
STATES: Final = Option("Limits", "integer", "Stop after N states.", flags=("--states", "--limit"))
TIME: Final = Option(
    "Limits",
    "duration",
    "Limit on real time, such as 90s, 5m or 2h. A check that it cuts short is undecided.",
    flags=("--time",),
)
MEMORY: Final = Option(
    "Limits", "size", "Memory limit, such as 500M or 2G.", default_text="80% of available memory"
)
DISK: Final = Option("Limits", "folder", "Keep in DIR what does not fit in memory.")
CHECKPOINT: Final = Option("Limits", "folder", "Save the search in DIR, for `dscheck resume DIR`.")
WORKERS: Final = Option(
    "Limits",
    "integer",
    "Number of parallel workers.",
    flags=("--workers", "--jobs"),
    maximum=1024,
    default_text="one per core",
)
CLUSTER: Final = Option(
    "Limits",
    "text",
    "Run on a Ray cluster: HOST:PORT of its head, auto (the running one) or local (start one on this "
    "machine).",
    metavar="ADDRESS",
)

# Output

VERBOSE: Final = Option("Output", "flag", "Add the details that the report leaves out.")
ALL_STEPS: Final = Option(
    "Output",
    "flag",
    "Print every step of a counterexample, also repeated rounds and those that only prepare a call.",
)
HIDE: Final = Option(
    "Output", "text", "Leave the changes of this variable out of the trace; repeatable.", is_repeatable=True
)
INTO: Final = Option("Output", "folder", "Save the results in this folder.")
FORCE: Final = Option(
    "Output", "flag", "Replace an existing file that would otherwise be kept.", flags=("--force",)
)
JSON: Final = Option("Output", "file", "Write the full result as JSON.", flags=("--json",))
HTML: Final = Option("Output", "file", "Write the report as an HTML page.", flags=("--html",))
JUNIT: Final = Option("Output", "file", "Write a JUnit XML report.", flags=("--junit",))
SVG: Final = Option("Output", "file", "Write the diagram as SVG.", flags=("--svg",))
DOT: Final = Option("Output", "file", "Write the diagram in Graphviz format.", flags=("--dot",))
MERMAID: Final = Option("Output", "file", "Write the diagram in Mermaid format.", flags=("--mermaid",))
ITF: Final = Option("Output", "file", "Write the trace in the Informal Trace Format.", flags=("--itf",))
