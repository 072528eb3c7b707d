"""The entry point of `record --simulate`.

`simulate_system` translates the options of `record` into a request and a setup. The search over seeds, the
shrinking and the result are then those of `dscheck simulate`.
"""

import os
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.common.interrupts import interruptible
from dscheck.common.launching.access import Paths, Variables, grant
from dscheck.common.limits import Progress
from dscheck.common.options import OptionError
from dscheck.common.platforms import require_posix
from dscheck.consistency.levels import split_levels
from dscheck.harness.plan import get_fault_kind, to_nanoseconds
from dscheck.harness.roles import list_role_faults
from dscheck.recording.faults import FAILOVER
from dscheck.recording.faults import FAULTS as REAL_FAULTS
from dscheck.recording.lookup import locate_source
from dscheck.recording.systems.steps import select_steps
from dscheck.recording.systems.system import System
from dscheck.recording.workloads import choose_default_workload
from dscheck.recording.workloads.workload import Workload
from dscheck.simulation.search.request import SimulationRequest
from dscheck.simulation.search.result import Simulation
from dscheck.simulation.search.simulate import search
from dscheck.simulation.servers.setup import ServerSetup, SystemWorkloadFactory, locate_program
from dscheck.simulation.servers.system import SimulatedSystem
from dscheck.simulation.settings import FAULT_KINDS, FAULTS

_MAX_SEGMENTS: Final = 1_000_000
"""The limit on the messages of a run. Each write to a socket counts as one."""
_MAX_OUTPUT: Final = 2**30
"""The limit on the output of the servers, in bytes."""


@interruptible
def simulate_system(
    system: str | type[System],
    workload: str | type[Workload] | None = None,
    *,
    nodes: int | None = None,
    level: str = "",
    program: str | os.PathLike[str] | None = None,
    server_settings: Mapping[str, str] | None = None,
    env: Variables | None = None,
    writable: Paths = (),
    faults: Sequence[str] = (),
    fault_duration: float | None = None,
    seconds: float | None = None,
    rate: float | None = None,
    clients: int = 8,
    keys: int = 3,
    skew: float = 0.0,
    longest: int = 4,
    runs: int | None = None,
    seed: int = 0,
    consistency: str | Sequence[str] | None = None,
    model: str | None = None,
    accept: str | Iterable[str] = (),
    allow_vacuous: bool = False,
    strict: bool = False,
    time: float | None = None,
    shrink: int = SimulationRequest.shrink,
    start_timeout: float = 60.0,
    recovery_timeout: float = SimulationRequest.recovery_timeout,
    workers: int | None = None,
    into: str | os.PathLike[str] | None = None,
    checkpoint: str | os.PathLike[str] | None = None,
    raise_on_interrupt: bool = False,
    progress: Progress | None = None,
) -> Simulation:
    """Run a system's real servers under faults in simulated time, and shrink the first run that fails.

    In a test, write ``simulate_system("etcd", nodes=3, faults=["partition"]).check()``. The arguments that
    are not listed here are those of `simulate`, or the flags of `dscheck record`.

    Args:
        system: a name such as "redis", `file.py:Class`, or a subclass of `System`.
        workload: a workload of `dscheck record`, in the same forms. The default depends on the system.
        level: the guarantee to request from the system, such as an isolation level or a read mode.
        program: the server's executable, or its folder.
        server_settings: settings of the servers, by their own names.
        env: variables for the programs: a dict, or a list of `NAME` and `NAME=VALUE`.
        writable: your files and folders that the programs may change.
        faults: those of `simulate`, `failover`, and the system's own steps. `kill:api` aims at a role.
        fault_duration: the simulated seconds that each fault lasts. By default it is drawn: up to 90 for an
            application, and a few for other systems.
        rate: the operations per second of all clients together.
        keys: the number of keys; fewer keys cause more contention.
        skew: the Zipf exponent for choosing a key; with 0, all keys are equally likely.
        longest: the most reads and writes in a transaction.
        runs: the number of runs. Default: as many as fit into `time`, or else 20; up to 50 if an
            application has many points in its first start.
        consistency: the level or levels to check, instead of the one that the system promises.
        model: the data type against which the calls are checked: a name, or `file.py:Class`.
        accept: the names of the doubts despite which the result holds.
        allow_vacuous: accept all doubts, even that nothing was tested.
        strict: report undecided instead of "holds" if anything was left out that you did not exclude.
        time: the limit on the real time of the search, whereas `seconds` is the simulated length of a run.
        shrink: the most runs for shrinking a failure; 0 turns that off.
        start_timeout: the simulated time for a server to start.
        recovery_timeout: the simulated time for the system to work again after the faults.
        into: a new folder, in which a run is saved.
        checkpoint: a folder that keeps the results of the runs. If it has some, `runs` or `time` are spent on
            further ones, and the result is that of all.

    Returns:
        The failing run with the lowest seed or, if none fails, a summary of what the runs covered.

    Raises:
        ValueError: an option is out of range.
        DscheckError: the system does not start or cannot be simulated, `into` exists, or `checkpoint` is for
            another system or other options.
        KeyboardInterrupt: on Ctrl-C, if `raise_on_interrupt` is set.
    """
    require_posix("simulation")
    target = SimulatedSystem(
        _locate(system, System),
        level,
        None if program is None else locate_program(os.fspath(program)),
        dict(server_settings or {}),
        promotes=FAILOVER in faults,
    )
    roles = target.system_class._node_roles
    if roles and nodes not in (None, len(roles)):
        raise OptionError(f"nodes={nodes}: an application's roles decide that, so change their `replicas`")
    aimed = [fault for fault in faults if fault in list_role_faults(FAULT_KINDS, roles)]
    known = (*FAULTS, *REAL_FAULTS, *list_role_faults(FAULT_KINDS, roles))
    own = [] if isinstance(faults, str) else select_steps(target.system_class, faults, known)
    # The default is the smallest number of nodes that the system supports.
    request = SimulationRequest(
        nodes=target.system_class.sizes.start if nodes is None else nodes,
        faults=faults
        if isinstance(faults, str)
        else [_translate_fault(name) for name in faults if name not in (*own, *aimed)],
        seconds=seconds,
        rate=rate,
        concurrency=clients,
        runs=runs,
        seed=seed,
        consistency=split_levels(consistency or ()),
        accept=accept,
        allow_vacuous=allow_vacuous,
        strict=strict,
        time=time,
        shrink=shrink,
        init_timeout=start_timeout,
        recovery_timeout=recovery_timeout,
        workers=workers,
    )
    factory = SystemWorkloadFactory(
        _locate(workload or choose_default_workload(target.system_class), Workload),
        options={"keys": keys, "skew": float(skew), "longest": longest},
    )
    settings = replace(
        request.build_settings(),
        faults=tuple(sorted({*request.faults, *own, *aimed})),
        fault_duration=None if fault_duration is None else to_nanoseconds(fault_duration),
        roles=roles,
        called_roles=target.system_class._called_roles,
        own_steps=tuple(sorted(set(map(get_fault_kind, own)))),
        max_messages=_MAX_SEGMENTS,
        max_output=_MAX_OUTPUT,
        aims_crashes=True,
    )
    if not isinstance(model, str | None):
        raise OptionError(f"model={model!r:.80}: a saved run must find it, so pass a name or `file.py:Class`")
    setup = ServerSetup.create(target, factory, settings, request.consistency, model and locate_source(model))
    with grant(env, writable) as access:
        return search(
            request,
            replace(setup, variables=access.variables),
            into,
            progress,
            checkpoint=checkpoint,
            raise_on_interrupt=raise_on_interrupt,
        )


def _locate[Class](origin: str | type[Class], base: type) -> str | type[Class]:
    """Validate a name, `file.py:Class` or a subclass of `base`, and make a file's path absolute."""
    if not isinstance(origin, str):
        if not (isinstance(origin, type) and issubclass(origin, base)):
            raise OptionError(
                f"{origin!r:.80}: pass a name, `file.py:Class` or a subclass of {base.__name__}"
            )
        return origin
    if "://" in origin:
        raise DscheckError("cannot simulate a server that dscheck does not start: name a system, not a URL")
    return locate_source(origin)


def _translate_fault(fault: str) -> str:
    """Return the simulation's name for a fault of `record`. Reject one that exists only in real time.

    A failover becomes a partition that isolates the leader. The system's `promotes` flag then has a replica
    promoted at the end of the partition.
    """
    if fault == FAILOVER:
        return "partition:leader"
    if fault in REAL_FAULTS and fault not in FAULTS:
        raise DscheckError(f"the fault {fault} is not simulated: leave it out, or record in real time")
    return fault
