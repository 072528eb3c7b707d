"""How a mutex is checked."""

from __future__ import annotations

from dscheck.consistency.data_types.data_type import DataType
from dscheck.consistency.linearizability.near_linear import sets_and_locks
from dscheck.consistency.linearizability.near_linear.engine import EngineAlgorithm
from dscheck.specifications.lock import Mutex


class MutexType(DataType):
    specification = Mutex
    near_linear = EngineAlgorithm(sets_and_locks.LOCK)
