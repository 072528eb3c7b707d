//! Follows the starts and ends of threads and processes, and keeps the supervisor's list of them.
//!
//! The kernel ends the threads of a process concurrently. The supervisor waits until all of them are gone
//! before it runs another, so that the program cannot observe their order.

use std::io;

use super::Supervisor;
use super::duplicates::Duplicator;
use super::spinning::has_familiar_loop;
use super::thread::{Event, State, Thread};
use super::tracee::{self, Stop, Tracee};

impl Supervisor {
    /// Waits until the running thread `id` stops or ends. Other threads that end meanwhile are removed too.
    pub(super) fn wait_for_stop(&mut self, id: Tracee) -> io::Result<Stop> {
        let mut ended = Vec::new();
        let stop = loop {
            match tracee::wait()? {
                // A thread that calls `exec` takes the id of its process, so its stop may have another id.
                Some((thread, stop)) if thread == id || stop == Stop::Exec => break stop,
                Some((thread, Stop::Exit(status))) => ended.push((thread, status)),
                Some((thread, _)) => self.early_threads.push(thread), // new, and not registered yet
                None => {
                    // The watchdog's alarm has interrupted the wait.
                    let searches_early = self.saves_stops() && has_familiar_loop();
                    if let Some(used) = self.watchdog.check(&mut self.threads[id], searches_early) {
                        self.threads[id].stalled_until = self.clock.after(used);
                        self.caveats.was_preempted = true;
                    }
                }
            }
        };
        if let Stop::Exit(status) = stop {
            ended.push((id, status));
        }
        for (thread, status) in ended {
            self.remove_thread(thread, status);
        }
        Ok(stop)
    }

    /// Waits until a dying thread is gone.
    ///
    /// The kernel reports the end of a process's first thread last. So for that id, this waits for the whole
    /// process.
    pub(super) fn wait_for_end(&mut self, id: Tracee) -> io::Result<()> {
        while self.threads.get(id).is_some() {
            if let Some((thread, Stop::Exit(status))) = tracee::wait()? {
                self.remove_thread(thread, status);
            }
        }
        Ok(())
    }

    pub(super) fn reap_killed(&mut self) -> io::Result<()> {
        // No thread is running, so each one is in a ptrace stop unless the signal has taken it out of that.
        let killed = self.threads.iter().filter(|thread| !thread.id.is_stopped());
        let processes: Vec<Tracee> = killed.map(|thread| thread.process).collect();
        processes.into_iter().try_for_each(|process| self.wait_for_end(process))
    }

    pub(super) fn create_first_thread(&self, process: Tracee) -> io::Result<Thread> {
        let duplicator = Duplicator::new(process, self.receiver.clone(), self.saves_stops())?;
        Ok(Thread::first_of_process(process, duplicator))
    }

    pub(super) fn add_child(&mut self, parent: Tracee) -> io::Result<Tracee> {
        let child = parent.new_child();
        let parent = &self.threads[parent];
        let is_thread = child.belongs_to(parent.process);
        let mut thread = if is_thread { parent.sibling(child) } else { self.create_first_thread(child)? };
        thread.signalfd_mask = parent.signalfd_mask;
        self.threads.push(thread);
        // A new thread begins with a stop. `wait_for_stop` may have seen it while it waited for the parent.
        if !std::mem::take(&mut self.early_threads).contains(&child) {
            self.wait_for_stop(child)?;
        }
        Ok(child)
    }

    /// Replaces all threads of a process by the single one that `exec` leaves, and sets up the new program.
    pub(super) fn handle_exec(&mut self, process: Tracee) -> io::Result<()> {
        self.threads.remove_if(|thread| thread.process == process);
        self.threads.push(self.create_first_thread(process)?);
        self.release_vfork_parent(process);
        self.prepare_new_image(process)
    }

    /// Executes `exit`, which ends one thread.
    ///
    /// The supervisor reaches the file descriptors of a process through its first thread. So if that thread
    /// calls `exit`, it is only marked as `Finished`, and stays stopped until all others have ended.
    pub(super) fn exit_thread(&mut self, id: Tracee) -> io::Result<()> {
        let process = self.threads[id].process;
        if id == process {
            self.threads[id].state = State::Finished;
        } else {
            id.resume(0);
            self.wait_for_end(id)?;
            self.wake_changed_futexes(); // the kernel has cleared the word that `pthread_join` waits for
        }
        let is_alive =
            |thread: &Thread| thread.process == process && !matches!(thread.state, State::Finished);
        if !self.threads.iter().any(is_alive) {
            process.resume(0);
            self.wait_for_end(process)?;
        }
        Ok(())
    }

    /// Forgets a thread that has ended. If its process ends with it, wakes threads that wait for that.
    fn remove_thread(&mut self, id: Tracee, status: i32) {
        let is_process = self.threads.get(id).is_some_and(|thread| thread.process == id);
        self.threads.remove_if(|thread| thread.id == id);
        if !is_process {
            return;
        }
        if self.roots.contains(&id) {
            self.exit_status = Some(status);
        }
        self.streams.end_command(id, self.clock.now(), status);
        self.timers.retain(|timer| timer.process != id);
        self.release_vfork_parent(id);
        self.wake_changed_futexes(); // the kernel has marked the robust mutexes that the process held
        self.expect_signal(None); // any thread may have a SIGCHLD pending
        for thread in self.threads.iter_mut() {
            if thread.wait().is_some_and(|wait| matches!(wait.event, Event::Retry)) {
                thread.state = State::Ready;
            }
        }
    }

    fn release_vfork_parent(&mut self, child: Tracee) {
        for thread in self.threads.iter_mut() {
            if matches!(thread.state, State::InVfork(awaited) if awaited == child) {
                thread.state = State::Ready;
            }
        }
    }
}
