//! Bindings for the supervisor.
//!
//! Only `simulation/machines/launcher.py` uses them, in a process of its own for each simulated machine. It
//! calls `start`, and then `serve_turns`. The other methods are called between turns, such as `kill` for a
//! crash.
//!
//! The `OSError` for a failed system call of the supervisor has the attributes `call` and `errno`.

use std::ffi::{CString, NulError, OsString};
use std::io;
use std::mem::ManuallyDrop;
use std::os::fd::{FromRawFd, RawFd};
use std::os::unix::net::UnixDatagram;
use std::path::PathBuf;

use dscheck_supervisor::{self as supervisor, FailedCall, Overlay, Stall, StallPoint, Unsynced, isolation};
use pyo3::prelude::*;
use pyo3::types::{PyDict, PyList};

#[pyclass(unsendable, module = "dscheck._engine")]
pub struct Supervisor(supervisor::Supervisor);

#[pymethods]
impl Supervisor {
    /// `folders` are the machine's disk. `is_isolated` says whether this process is in Linux namespaces of
    /// its own (see `enter_namespaces`).
    #[new]
    fn new(folders: Vec<PathBuf>, is_isolated: bool) -> PyResult<Self> {
        Ok(Supervisor(supervisor::Supervisor::new(folders, is_isolated).map_err(to_error)?))
    }

    /// Starts a program, and stops it before its first instruction. The seed decides its random bytes and the
    /// order of its threads. `loses_appended_data` says whether a power loss may keep the length of an append
    /// without its data.
    ///
    /// If its addresses are random, returns the call that failed to fix them, and the `errno`.
    fn start(
        &mut self,
        command: Vec<Vec<u8>>,
        environment: Vec<Vec<u8>>,
        seed: u64,
        loses_appended_data: bool,
    ) -> PyResult<Option<(&'static str, i32)>> {
        let (command, environment) = (to_c_strings(command)?, to_c_strings(environment)?);
        self.0.start(&command, &environment, seed, loses_appended_data).map_err(to_error)?;
        Ok(self.0.layout_failure.map(|failure| (failure.call, failure.errno)))
    }

    fn add_program(&mut self, command: Vec<Vec<u8>>, environment: Vec<Vec<u8>>) -> PyResult<()> {
        self.0.add_program(&to_c_strings(command)?, &to_c_strings(environment)?).map_err(to_error)
    }

    fn add_command(&mut self, command: Vec<Vec<u8>>, environment: Vec<Vec<u8>>, number: u32) -> PyResult<()> {
        self.0.add_command(&to_c_strings(command)?, &to_c_strings(environment)?, number).map_err(to_error)
    }

    /// Call it before `start`.
    fn set_project_folder(&mut self, path: PathBuf) {
        self.0.project_folder = Some(path);
    }

    /// Call it before `start`.
    fn join_network(&mut self, address: [u8; 4]) -> PyResult<()> {
        self.0.join_network(address.into()).map_err(to_error)
    }

    /// With `None`, they are those of the supervisor.
    fn set_user(&mut self, user: Option<(u32, u32)>) {
        self.0.user = user;
    }

    /// Shows these contents instead of the host's files. A `name` replaces that of the host, if that is allowed.
    fn fix_host(&mut self, files: Vec<(PathBuf, Vec<u8>)>, name: Option<&str>) {
        self.0.host_files.fix(files);
        _ = name.map(isolation::rename_host);
    }

    fn set_compiler(&mut self, compile: Py<PyAny>) {
        self.0.host_files.compiler = Some(Box::new(move |path| {
            Python::attach(|py| compile.bind(py).call1((path.as_os_str(),)).ok()?.extract().ok())
        }));
    }

    fn take_host_files(&mut self) -> Vec<(i64, OsString)> {
        std::mem::take(&mut self.0.host_files.used)
    }

    fn sync_disk(&mut self) -> PyResult<()> {
        Ok(self.0.sync_disk()?)
    }

    /// `overlay` has its upper layer, and the devices of its folders, its lower files and its upper files.
    fn add_folder(&mut self, path: PathBuf, overlay: Option<(PathBuf, [u64; 3])>) -> PyResult<()> {
        let overlay = overlay.map(|(upper, [folder_device, lower_device, upper_device])| Overlay {
            path: path.clone(),
            upper,
            folder_device,
            lower_device,
            upper_device,
        });
        Ok(self.0.add_folder(path, overlay)?)
    }

    fn list_unmovable_folders(&self) -> Vec<String> {
        self.0.file_uses.unmovable.iter().cloned().collect()
    }

    fn fill_disk(&mut self, has_last_block: bool) {
        self.0.fill_disk(has_last_block);
    }

    /// Call it before `start`.
    fn watch_stores(&mut self, names: Vec<String>) {
        self.0.stores.names = names.into_iter().collect();
    }

    fn has_missed_stores(&self) -> bool {
        self.0.stores.has_given_up
    }

    fn fail_sync(&mut self, number: usize) {
        self.0.fail_sync(number);
    }

    fn count_fallible_syncs(&self) -> usize {
        self.0.file_uses.fallible_syncs
    }

    fn watch_stdout(&mut self) -> PyResult<()> {
        Ok(self.0.watch_stdout()?)
    }

    fn has_threads(&self) -> bool {
        self.0.has_threads()
    }

    fn describe_last_sync(&self) -> (&'static str, String) {
        self.0.file_uses.last_sync.clone()
    }

    fn list_mapped_files(&self) -> Vec<String> {
        self.0.file_uses.mapped.iter().cloned().collect()
    }

    /// Returns the journal and the files, in the layouts of `simulation/crash/power_losses.py`.
    fn describe_unsynced<'py>(&mut self, py: Python<'py>) -> PyResult<[Bound<'py, PyList>; 2]> {
        let Unsynced { journal, files } = self.0.describe_unsynced()?;
        let journal = journal.into_iter().map(|entry| {
            (entry.kind, entry.paths, entry.former.map(|former| (former.mode, former.target, former.file)))
        });
        let files = files.into_iter().map(|file| {
            let variants = file.variants.into_iter();
            let variants =
                variants.map(|one| (one.damage, one.prefixes.start, one.prefixes.end, one.content));
            (file.names, variants.collect::<Vec<_>>(), file.contents, file.is_sampled)
        });
        Ok([PyList::new(py, journal)?, PyList::new(py, files)?])
    }

    fn observe_files(&mut self) -> PyResult<()> {
        Ok(self.0.observe_files()?)
    }

    /// The returned message is empty if the simulator has closed the socket.
    fn serve_turns(&mut self, descriptor: RawFd) -> PyResult<Vec<u8>> {
        // SAFETY: the caller keeps the socket open, and it is not closed here.
        let socket = ManuallyDrop::new(unsafe { UnixDatagram::from_raw_fd(descriptor) });
        self.0.serve_turns(&socket).map_err(to_error)
    }

    fn take_caveats<'py>(&mut self, py: Python<'py>) -> PyResult<Bound<'py, PyDict>> {
        let (caveats, fields) = (std::mem::take(&mut self.0.caveats), PyDict::new(py));
        fields.set_item("system_calls", caveats.system_calls)?;
        fields.set_item("syncs", caveats.syncs)?;
        fields.set_item("outside_files", caveats.outside_files)?;
        fields.set_item("was_preempted", caveats.was_preempted)?;
        fields.set_item("denials", caveats.denials)?;
        fields.set_item("withheld", caveats.withheld)?;
        fields.set_item("spared_files", caveats.spared_files)?;
        Ok(fields)
    }

    fn log_calls(&mut self) {
        self.0.call_log = Some(Vec::new());
    }

    fn take_call_log(&mut self) -> Vec<u8> {
        self.0.call_log.take().unwrap_or_default()
    }

    /// Sends a signal other than `SIGKILL` and `SIGSTOP` to the first process of each program.
    fn signal_programs(&mut self, signal: i32) {
        self.0.signal_programs(signal);
    }

    /// Requests a `Stall`, and returns its number.
    fn add_stall(&mut self, is_at_clock: bool, count: u32, deadline: i64, end: i64) -> usize {
        let point = if is_at_clock { StallPoint::WallClock } else { StallPoint::Write };
        self.0.stalls.push(Stall { point, remaining: count, deadline, end });
        self.0.stalls.len() - 1
    }

    fn has_stalled(&self, number: usize) -> bool {
        self.0.stalls.get(number).is_some_and(|stall| stall.remaining == 0)
    }

    fn kill(&mut self) {
        self.0.kill();
    }

    /// Returns the number of names and files that this has changed.
    fn lose_power(&mut self, seed: u64) -> PyResult<usize> {
        Ok(self.0.lose_power(seed)?)
    }
}

fn to_error(error: io::Error) -> PyErr {
    let (failure, converted) = (FailedCall::find(&error), PyErr::from(error));
    let Some(FailedCall { call, errno }) = failure else { return converted };
    Python::attach(|py| {
        let value = converted.value(py);
        value.setattr("call", call).and_then(|()| value.setattr("errno", errno))
    })
    .err()
    .unwrap_or(converted)
}

fn to_c_strings(words: Vec<Vec<u8>>) -> Result<Vec<CString>, NulError> {
    words.into_iter().map(CString::new).collect()
}

#[pyfunction]
pub fn enter_namespaces() -> PyResult<()> {
    isolation::enter_namespaces().map_err(to_error)
}

#[pyfunction]
pub fn set_up_namespaces(folders: Vec<PathBuf>, visible: Vec<PathBuf>) -> PyResult<()> {
    isolation::set_up_namespaces(&folders, &visible).map_err(to_error)
}

#[pyfunction]
pub fn mount_aliases(aliases: Vec<(PathBuf, PathBuf)>) -> PyResult<()> {
    isolation::mount_aliases(aliases).map_err(to_error)
}

#[pyfunction]
pub fn mount_memory(path: PathBuf, size: u64) -> PyResult<()> {
    isolation::mount_memory(&path, size).map_err(to_error)
}

#[pyfunction]
pub fn mount_overlay(path: PathBuf, upper: PathBuf, work: PathBuf) -> PyResult<()> {
    isolation::mount_overlay(&path, &upper, &work).map_err(to_error)
}

/// Lets the supervisors that are forked from this process search each program for `rdrand` and for busy
/// loops only once.
#[pyfunction]
pub fn share_code_searches() -> PyResult<()> {
    supervisor::share_loops()?;
    Ok(supervisor::rdrand::share_code_searches()?)
}
