"""Trace validation: checks that the log of an implementation is a run of a model."""

# input      readings         what a mapping returns for a record
#            logs             files as streams of records
#            default_mapping  records that name actions and variables themselves
#            saved_trace      a saved counterexample as records
#            events           applies the mapping
#            time_stamps      finds and reads the field that orders records
#            streams          splits the events into sequences with a known order
# one step   matching         compares a model's values with a log's
#            facts            reads the variables that a log names
#            state            states as differences from a shared base
#            network          messages in flight
#            sends            messages that the log has yet to show
#            liberties        counts what a run assumes
#            execution        runs a method on a state, without footprints
#            steps            finds the steps that a reading may mean
#            invariants       evaluates the properties that a step can affect
#            interpreter      the successors of a state under a reading, or the reason why there are none
#            mismatch         words those reasons
# the log    search           looks for a run through all events
#            attempt          one search, within the limits
#            ties             finds ignored fields that hold values of the model
#            passes           repeats the search if a shortcut may have refuted the log
#            follower         chooses the parameters and the order, and gives the verdict
#            runs             splits logs into runs, and combines their results
#            decoding         turns the run into a trace
#            accounting       what was compared, and what was not
#            report           builds the `result`
#            follow           the entry point; it checks the `request`
#
# `story` searches for a run with given steps. It uses the engine instead; `labels` checks its text.
