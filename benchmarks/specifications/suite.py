"""The pairs of a Python model and a TLA+ module, with their sizes and TLC's configurations.

The examples are those of https://github.com/tlaplus/Examples at commit 32a32c7b0b97. The port of each
industry specification names its repository and commit.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from itertools import combinations
from pathlib import Path
from typing import Final, Literal

_FOLDER: Final = Path(__file__).resolve().parent
OWN_MODULES: Final = _FOLDER / "tla"


@dataclass(frozen=True)
class Checkouts:
    examples: Path
    industry: Path | None
    """A folder with a checkout of each repository, under the name of that repository."""


@dataclass(frozen=True)
class Size:
    params: Mapping[str, int | str]
    states: int
    """The number of distinct states that TLC finds, without symmetry."""


@dataclass(frozen=True)
class Case:
    name: str
    module: str
    """The TLA+ file, relative to the folder of its origin."""
    configure: Callable[..., str]
    """Takes the model's parameters, and returns TLC's configuration."""
    full: Size
    small: Size
    origin: Literal["examples", "industry", "own"] = "examples"
    wrapper: str | None = None
    """A file in `tla` that extends the module with the definitions that its configuration needs."""

    @property
    def model(self) -> Path:
        return _FOLDER / "models" / f"{self.name}.py"

    def locate_module(self, checkouts: Checkouts) -> Path | None:
        """Return None if the module's repository was not given."""
        folders = {"examples": checkouts.examples / "specifications", "industry": checkouts.industry}
        folder = folders.get(self.origin, OWN_MODULES)
        return folder / self.module if folder else None


def _format_set(elements: Iterable[object]) -> str:
    return "{" + ", ".join(map(str, elements)) + "}"


def _format_model_values(prefix: str, count: int) -> str:
    return _format_set(f"{prefix}{i}" for i in range(count))


def _configure_btree(max_key: int, value_count: int, page_count: int) -> str:
    return f"""
        SPECIFICATION Spec
        CONSTANTS MaxKey = {max_key} Vals = {_format_model_values("v", value_count)} MaxNode = {page_count}
            MaxOccupancy = 2 NIL = nil MISSING = missing
            READY = ready GET_VALUE = get_value UPDATE_LEAF = update_leaf ADD_TO_LEAF = add_to_leaf
            FIND_LEAF_TO_ADD = find_leaf_to_add WHICH_TO_SPLIT = which_to_split
            SPLIT_LEAF = split_leaf SPLIT_INNER = split_inner
            SPLIT_ROOT_LEAF = split_root_leaf SPLIT_ROOT_INNER = split_root_inner
        INVARIANTS TypeOk InnersMustHaveLast LeavesCantHaveLast KeyOrderPreserved KeysInLeavesAreUnique
            FreeNodesRemain
    """


def _configure_disruptor(writers: int, readers: int, size: int, max_published: int) -> str:
    return f"""
        SPECIFICATION Spec
        CONSTANTS Size = {size} MaxPublished = {max_published} NULL = NULL
            Writers = {_format_model_values("w", writers)} Readers = {_format_model_values("r", readers)}
        CONSTRAINT StateConstraint
        INVARIANTS TypeOk NoDataRaces
    """


def _configure_key_value_store(key_count: int, value_count: int, transaction_count: int) -> str:
    return f"""
        SPECIFICATION Spec
        CONSTANTS Key = {_format_model_values("k", key_count)} Val = {_format_model_values("v", value_count)}
            TxId = {_format_model_values("t", transaction_count)} NoVal = NoVal
        INVARIANTS TypeInvariant TxLifecycle
    """


def _configure_lamport_mutex(processes: int, max_clock: int) -> str:
    return f"""
        SPECIFICATION Spec
        CONSTANTS N = {processes} maxClock = {max_clock} MaxNat = {max_clock + 1} Nat <- NatOverride
        CONSTRAINT ClockConstraint
        INVARIANTS TypeOK BoundedNetwork Mutex
    """


def _configure_multi_paxos(replicas: int, writes: int, reads: int, max_ballot: int) -> str:
    return f"""
        SPECIFICATION Spec
        CONSTANTS Replicas = {_format_model_values("s", replicas)} MaxBallot = {max_ballot}
            Writes = {_format_model_values("w", writes)} Reads = {_format_model_values("r", reads)}
        INVARIANTS TypeOK Linearizability
    """


def _configure_paxos_commit(rm_count: int, acceptor_count: int, ballots: int) -> str:
    acceptors = [f"a{i}" for i in range(acceptor_count)]
    majorities = map(_format_set, combinations(acceptors, acceptor_count // 2 + 1))
    return f"""
        SPECIFICATION PCSpec
        CONSTANTS RM = {_format_model_values("r", rm_count)} Ballot = {_format_set(range(ballots))}
            Acceptor = {_format_set(acceptors)} Majority = {_format_set(majorities)}
        INVARIANT PCTypeOK
    """


def _configure_elevator(persons: int, elevators: int, floor_count: int) -> str:
    return f"""
        INIT Init NEXT Next
        CONSTANTS Person = {_format_model_values("p", persons)} FloorCount = {floor_count}
            Elevator = {_format_model_values("e", elevators)}
        INVARIANTS TypeInvariant SafetyInvariant
    """


def _configure_allocator(clients: int, resources: int) -> str:
    return f"""
        INIT Init NEXT Next
        CONSTANTS Clients = {_format_model_values("c", clients)}
            Resources = {_format_model_values("r", resources)}
        INVARIANTS TypeInvariant ResourceMutex Invariant
    """


def _configure_write_through_cache(procs: int, addresses: int, values: int, qlen: int) -> str:
    return f"""
        INIT Init NEXT Next
        CONSTANTS Proc = {_format_model_values("p", procs)} Adr = {_format_model_values("a", addresses)}
            Val = {_format_model_values("v", values)} NoVal = NoVal QLen = {qlen}
            Send <- MCSend Reply <- MCReply InitMemInt <- MCInitMemInt
        INVARIANTS TypeInvariant Coherence LM_Inner_TypeInvariant
    """


def _configure_acp_nb(n: int) -> str:
    return f"""
        INIT InitNB NEXT progNNB
        CONSTANTS participants = {_format_model_values("p", n)} yes = yes no = no
            waiting = waiting notsent = notsent undecided = undecided commit = commit abort = abort
        INVARIANT TypeInvNB
        PROPERTIES AC1 AC2 AC3_1 AC4_alt
    """


def _configure_raft_bag(servers: int, values: int, max_elections: int, max_restarts: int) -> str:
    return f"""
        INIT Init NEXT Next
        CONSTANTS Server = {_format_model_values("n", servers)} Value = {_format_model_values("v", values)}
            MaxElections = {max_elections} MaxRestarts = {max_restarts} Nil = Nil
            Follower = Follower Candidate = Candidate Leader = Leader
            RequestVoteRequest = RequestVoteRequest RequestVoteResponse = RequestVoteResponse
            AppendEntriesRequest = AppendEntriesRequest AppendEntriesResponse = AppendEntriesResponse
            EqualTerm = EqualTerm LessOrEqualTerm = LessOrEqualTerm
        INVARIANTS LeaderHasAllAckedValues NoLogDivergence
    """


def _configure_zen_with_terms(
    nodes: int, values: int, max_term: int, max_version: int, max_initial_version: int, max_messages: int
) -> str:
    return f"""
        INIT Init NEXT Next
        CONSTANTS Nodes = {_format_model_values("n", nodes)} Values = {_format_model_values("v", values)}
            MaxTerm = {max_term} MaxVersion = {max_version} MaxInitialVersion = {max_initial_version}
            MaxMessages = {max_messages} Join = Join Commit = Commit
            PublishRequest = PublishRequest PublishResponse = PublishResponse
            Terms <- MCTerms Versions <- MCVersions InitialVersions <- MCInitialVersions
        CONSTRAINT MCConstraint
        INVARIANTS OneMasterPerTerm LogMatching SingleNodeInvariant P2bInvariant
            CommittedValuesDescendantsFromCommittedValues CommittedValuesDescendantsFromInitialValue
            DescendantRelationIsStrictlyOrdered DescendantRelationIsTransitive
            NewerOpsBasedOnOlderCommittedOps CommitHasQuorumVsPreviousCommittedConfiguration
    """


def _configure_distributed_transaction(pessimistic: str, optimistic: str) -> str:
    return f"""
        INIT Init NEXT Next
        CONSTANTS Pessimistic <- Clients_{pessimistic.replace(",", "_")}
            Optimistic <- Clients_{optimistic.replace(",", "_")}
            KEY <- MCKeys OPTIMISTIC_CLIENT <- MCOptimistic PESSIMISTIC_CLIENT <- MCPessimistic
            CLIENT_READ_KEY <- MCRead CLIENT_WRITE_KEY <- MCWrite CLIENT_PRIMARY <- MCPrimary
        INVARIANTS TypeOK UniqueCommitOrAbort CommitConsistency AbortConsistency WriteConsistency
            UniqueLockOrWrite UniqueWrite MsgTsConsistency
            OptimisticReadSnapshotIsolation PessimisticReadSnapshotIsolation
    """


def _configure_isr(max_version: int) -> str:
    return f"INIT Init NEXT Next CONSTANTS MaxVersion = {max_version} MaxOffset = 2 INVARIANT Holds"


def _configure_jobs() -> str:
    return "INIT Init NEXT Next INVARIANT Holds"


_RAFT: Final = {"servers": 2, "values": 1, "max_restarts": 1}
_ZEN: Final = {"nodes": 2, "values": 1, "max_version": 2, "max_initial_version": 0}

CASES: Final = (
    Case(
        "btree",
        "btree/btree.tla",
        _configure_btree,
        full=Size({"max_key": 4, "value_count": 3, "page_count": 8}, 374_727),
        small=Size({"max_key": 4, "value_count": 1, "page_count": 8}, 4_455),
    ),
    Case(
        "disruptor",
        "Disruptor/Disruptor_MPMC.tla",
        _configure_disruptor,
        full=Size({"writers": 3, "readers": 3, "size": 4, "max_published": 10}, 1_149_589),
        small=Size({"writers": 2, "readers": 2, "size": 2, "max_published": 6}, 1_401),
    ),
    Case(
        "key_value_store",
        "KeyValueStore/KeyValueStore.tla",
        _configure_key_value_store,
        full=Size({"key_count": 2, "value_count": 4, "transaction_count": 2}, 441_225),
        small=Size({"key_count": 2, "value_count": 1, "transaction_count": 2}, 3_600),
    ),
    Case(
        "lamport_mutex",
        "lamport_mutex/MCLamportMutex.tla",
        _configure_lamport_mutex,
        full=Size({"processes": 3, "max_clock": 6}, 724_274),
        small=Size({"processes": 3, "max_clock": 3}, 10_209),
    ),
    Case(
        "multi_paxos",
        "MultiPaxos-SMR/MultiPaxos_MC.tla",
        _configure_multi_paxos,
        full=Size({"replicas": 3, "writes": 1, "reads": 0, "max_ballot": 3}, 730_888),
        small=Size({"replicas": 2, "writes": 1, "reads": 1, "max_ballot": 2}, 1_163),
    ),
    Case(
        "paxos_commit",
        "transaction_commit/PaxosCommit.tla",
        _configure_paxos_commit,
        full=Size({"rm_count": 1, "acceptor_count": 4, "ballots": 3}, 615_227),
        small=Size({"rm_count": 1, "acceptor_count": 3, "ballots": 2}, 1_461),
    ),
    Case(
        "elevator",
        "MultiCarElevator/Elevator.tla",
        _configure_elevator,
        full=Size({"persons": 3, "elevators": 1, "floor_count": 4}, 388_930),
        small=Size({"persons": 2, "elevators": 2, "floor_count": 2}, 4_122),
    ),
    Case(
        "allocator",
        "allocator/AllocatorImplementation.tla",
        _configure_allocator,
        full=Size({"clients": 4, "resources": 2}, 316_761),
        small=Size({"clients": 2, "resources": 2}, 965),
    ),
    Case(
        "write_through_cache",
        "SpecifyingSystems/CachingMemory/MCWriteThroughCache.tla",
        _configure_write_through_cache,
        full=Size({"procs": 2, "addresses": 1, "values": 3, "qlen": 3}, 479_580),
        small=Size({"procs": 2, "addresses": 1, "values": 2, "qlen": 1}, 5_196),
    ),
    Case(
        "acp_nb",
        "acp/ACP_NB_TLC.tla",
        _configure_acp_nb,
        full=Size({"n": 3}, 730_842),
        small=Size({"n": 2}, 4_284),
    ),
    Case(
        "raft_bag",
        "raft-tlaplus/specifications/standard-raft/Raft.tla",
        _configure_raft_bag,
        full=Size({**_RAFT, "max_elections": 3}, 508_770),
        small=Size({**_RAFT, "max_elections": 2}, 12_394),
        origin="industry",
    ),
    Case(
        "zen_with_terms",
        "elasticsearch-formal-models/ZenWithTerms/tla/ZenWithTerms.tla",
        _configure_zen_with_terms,
        full=Size({**_ZEN, "max_term": 2, "max_messages": 9}, 147_245),
        small=Size({**_ZEN, "max_term": 1, "max_messages": 8}, 7_963),
        origin="industry",
        wrapper="MCZen.tla",
    ),
    Case(
        "distributed_transaction",
        "tla-plus/DistributedTransaction/DistributedTransaction.tla",
        _configure_distributed_transaction,
        full=Size({"pessimistic": "13,2", "optimistic": "12"}, 109_977),
        small=Size({"pessimistic": "12", "optimistic": "12"}, 1_722),
        origin="industry",
        wrapper="MCTransaction.tla",
    ),
    Case(
        "lists_of_dicts",
        "Isr.tla",
        _configure_isr,
        full=Size({"max_version": 5}, 721_784),
        small=Size({"max_version": 2}, 4_088),
        origin="own",
    ),
    Case("jobs", "Jobs.tla", _configure_jobs, Size({}, 186_624), Size({}, 186_624), origin="own"),
)
