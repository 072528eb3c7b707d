//! The rules of the plan that is executed, so that a saved plan of any release repeats exactly.

/// The fields of `Rules` in `dscheck/harness/revisions.py` that the supervisor needs. They are defined there.
#[derive(Clone, Copy, Default)]
pub struct Rules {
    pub journals_names: bool,
    pub has_linux_calls: bool,
    /// It is false on a machine that is no server.
    pub saves_stops: bool,
    pub has_tcp_states: bool,
    pub syncs_ranges: bool,
    pub fixes_imports: bool,
    pub hides_host: bool,
    pub fixes_host_files: bool,
    pub reports_syncs: bool,
    pub reports_file_changes: bool,
    pub loses_appended_data: bool,
    pub limits_syncs: bool,
}
