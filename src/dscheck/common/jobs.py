"""Parallel jobs, such as the mutants of `mutate` or the runs of `simulate`: on one machine, or a cluster.

`Pool.run` schedules the jobs, and yields their results as they finish:

>>> sorted(ThreadPool(abs, size=2, cancel=lambda: None).run([-1, 2, -3]))
[1, 2, 3]

A `ProcessPool` is for jobs that compute in Python, and a `ThreadPool` for jobs that only wait for another
process or machine. A job on another machine also needs the user's code, which `Sources` carries there.
"""

import multiprocessing
import signal
import sys
import traceback
import warnings
from abc import ABC, abstractmethod
from collections.abc import Callable, Generator, Iterable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import AbstractContextManager, contextmanager, nullcontext, suppress
from dataclasses import dataclass
from multiprocessing.connection import Connection, wait
from multiprocessing.process import BaseProcess
from pathlib import Path
from queue import SimpleQueue
from tempfile import TemporaryDirectory
from typing import cast

from dscheck.common.cluster import ClusterError
from dscheck.common.importing import find_top_folder, sibling_modules
from dscheck.common.parent import exit_with_parent


class Pool[Job, Result](ABC):
    """Applies a function to jobs, at most `size` at a time. A pool is used once."""

    def __init__(self, function: Callable[[Job], Result], size: int) -> None:
        self._function, self._size = function, size

    def run(self, jobs: Iterable[Job | None]) -> Generator[Result]:
        """Yield the results in the order in which the jobs finish. Closing the generator ends all workers.

        A job is taken from `jobs` only when a worker is free, so it may depend on earlier results. If
        `jobs` cannot give the next one before another result arrives, it yields None.
        """
        running = 0
        try:
            for job in jobs:
                if job is not None:
                    self._submit(job)
                    running += 1
                if job is None or running == self._size:
                    yield self._receive()
                    running -= 1
            for _ in range(running):
                yield self._receive()
        finally:
            self._close()

    @abstractmethod
    def _submit(self, job: Job) -> None:
        """Start a job on a free worker."""

    @abstractmethod
    def _receive(self) -> Result:
        """Wait for any job to finish, and return its result or raise its error."""

    @abstractmethod
    def _close(self) -> None:
        """End the workers, including those that are busy."""


class ThreadPool[Job, Result](Pool[Job, Result]):
    """A pool of threads. A thread cannot be killed, so `cancel` must make the running jobs return."""

    def __init__(self, function: Callable[[Job], Result], size: int, cancel: Callable[[], None]) -> None:
        super().__init__(function, size)
        self._cancel = cancel
        self._executor = ThreadPoolExecutor(size)
        # Waiting for a SimpleQueue is safe under Ctrl-C, unlike waiting for a Future.
        self._finished: SimpleQueue[Future[Result]] = SimpleQueue()

    def _submit(self, job: Job) -> None:
        self._executor.submit(self._function, job).add_done_callback(self._finished.put)

    def _receive(self) -> Result:
        return self._finished.get().result()

    def _close(self) -> None:
        self._executor.shutdown(wait=False, cancel_futures=True)
        self._cancel()
        self._executor.shutdown()


def can_fork() -> bool:
    return "fork" in multiprocessing.get_all_start_methods() and not multiprocessing.current_process().daemon


class ProcessPool[Job, Result](Pool[Job, Result]):
    """A pool of forked processes. They inherit the function and its data; jobs and results are pickled.

    Args:
        on_crash: called with the job and the exit status if a process dies. It returns the job's result, and
            the other jobs go on.
        on_start: called in each new process with its index, which is below `size` and differs from that of
            every other living process.
        on_wait: called before the pool blocks for a result, so that the caller can do other work meanwhile.
            It gets a function `is_ready(seconds)`, which waits that long at most for a result.
        fork_lock: a reentrant lock that is held during each fork, so that no process inherits data that
            another thread is changing.
    """

    def __init__(
        self,
        function: Callable[[Job], Result],
        size: int,
        on_crash: Callable[[Job, int | None], Result],
        on_start: Callable[[int], None] = lambda _: None,
        on_wait: Callable[[Callable[[float], bool]], None] = lambda _: None,
        fork_lock: AbstractContextManager[object] | None = None,
    ) -> None:
        super().__init__(function, size)
        self._on_crash, self._on_start, self._on_wait = on_crash, on_start, on_wait
        self._fork_lock = fork_lock or nullcontext()
        # A worker is identified by the parent's end of its pipe.
        self._indices: dict[Connection, int] = {}
        self._processes: dict[Connection, BaseProcess] = {}
        self._running: dict[Connection, Job] = {}

    def _submit(self, job: Job) -> None:
        idle = [connection for connection in self._processes if connection not in self._running]
        connection = idle[0] if idle else self._fork()
        self._running[connection] = job
        with suppress(OSError):  # the process has died, which `_receive` reports
            connection.send(job)

    def _receive(self) -> Result:
        self._on_wait(lambda seconds: bool(wait(list(self._running), seconds)))
        connection = cast(Connection, wait(list(self._running))[0])
        job = self._running.pop(connection)
        try:
            reply: Result | Exception = connection.recv()
        except EOFError, OSError:
            return self._on_crash(job, self._kill(connection))
        if isinstance(reply, Exception):
            raise reply
        return reply

    def _close(self) -> None:
        for connection in list(self._processes):
            self._kill(connection)

    def _fork(self) -> Connection:
        context = multiprocessing.get_context("fork")
        parent_end, child_end = context.Pipe()
        inherited = [parent_end, *self._processes]
        taken = {self._indices[connection] for connection in self._processes}
        index = self._indices[parent_end] = min(set(range(self._size)) - taken)
        process = context.Process(target=self._serve, args=(child_end, inherited, index), daemon=True)
        # The child inherits this mask, so Ctrl-C reaches only the parent.
        previous_mask = signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGINT})
        try:
            # Python warns of a fork with threads, but the child needs no lock that one of them could hold.
            with self._fork_lock, warnings.catch_warnings(action="ignore", category=DeprecationWarning):
                process.start()
            self._processes[parent_end] = process
        finally:
            child_end.close()
            signal.pthread_sigmask(signal.SIG_SETMASK, previous_mask)
        return parent_end

    def _serve(self, connection: Connection, inherited: list[Connection], index: int) -> None:
        """In the child, run jobs until the parent closes the pipe or dies.

        `inherited` are the parent's ends of all pipes, which the fork has copied. The child closes them,
        because a pipe reports its end only once every copy of the other side is closed.
        """
        parent = multiprocessing.parent_process()
        assert parent is not None
        # The sentinel is a pipe that closes when the parent ends. Children that were forked later hold it
        # open too, so the children exit one after another, from the last to the first.
        exit_with_parent(parent.sentinel)
        for other in inherited:
            other.close()
        self._on_start(index)
        with suppress(EOFError, OSError, KeyboardInterrupt):
            while True:
                job = connection.recv()
                try:
                    reply: object = self._function(job)
                except Exception:
                    reply = RuntimeError(f"the job {job} failed:\n{traceback.format_exc()}")
                connection.send(reply)

    def _kill(self, connection: Connection) -> int | None:
        """End the process at the other end of a connection, and return its exit status."""
        process = self._processes.pop(connection)
        connection.close()
        process.kill()
        process.join()
        return process.exitcode


@dataclass(frozen=True)
class Sources:
    """The source code of a user's class, for a machine that has none of the user's files."""

    file: Path
    """The file that defines the class, on the user's machine."""
    contents: dict[str, bytes]
    """The modules in that file's folder and its enclosing packages, and those imported from subfolders."""
    root: Path
    """The folder to which their paths are relative: that of the file, or the one that holds its package."""

    @classmethod
    def read(cls, user_class: type) -> Sources:
        module = sys.modules[user_class.__module__]
        file, top = Path(module.__file__ or ""), find_top_folder(module)
        root = top.parent if top else file.parent
        folders = [folder for folder in file.parents if folder.is_relative_to(top or root)]
        candidates = {path for folder in folders for path in folder.glob("*.py")}
        candidates.update(sibling_modules(user_class).values())
        paths = sorted(path for path in candidates if path.is_file())
        return cls(file, {path.relative_to(root).as_posix(): path.read_bytes() for path in paths}, root)

    @contextmanager
    def unpack(self) -> Iterator[tuple[Path, Path]]:
        """Write the modules to a temporary folder, and yield the copies of `root` and `file`."""
        with TemporaryDirectory(prefix="dscheck-") as scratch:
            folder = Path(scratch).resolve()
            for name, content in self.contents.items():
                (folder / name).parent.mkdir(parents=True, exist_ok=True)
                (folder / name).write_bytes(content)
            yield folder, folder / self.file.relative_to(self.root)


def require_importable(cls: type) -> None:
    """Raise ClusterError unless another machine can import the class."""
    if cls.__module__ == "__main__" or cls.__qualname__ != cls.__name__:
        raise ClusterError(
            f"a cluster cannot import {cls.__qualname__}: define it at the top level of a file of its own"
        )


@contextmanager
def temporary_imports(folder: Path) -> Iterator[None]:
    """Undo the imports from a folder after the block: a later job may bring other versions of its modules."""
    modules, path = dict(sys.modules), list(sys.path)
    try:
        yield
    finally:
        # A namespace package computes its `__path__` from `sys.path` and its parent, so those go last.
        imported = []
        for name, module in list(sys.modules.items()):
            locations = [vars(module).get("__file__"), *vars(module).get("__path__", ())]
            if any(str(location).startswith(str(folder)) for location in locations):
                imported.append(name)
        for name in imported:
            del sys.modules[name]
        sys.path[:] = path
        sys.modules.update(modules)
