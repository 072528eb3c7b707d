//! Translates the user's words for functions and outcomes, as `dscheck.histories.vocabulary` does in Python.
//!
//! With `--functions publish=enqueue --outcomes timeout=unknown`, the event `{:type :fail, :f :publish,
//! :error :timeout}` completes an `enqueue` whose outcome is unknown. The words are translated during
//! parsing, because the function decides how its values are read. `DeclaredFunctions` has what the parser
//! needs to know about the functions for that.

use super::columns::{FAIL, INFO, OK};

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Meaning {
    Outcome(u8),
    /// The operation succeeded but found nothing, such as a read that reports a missing key as an error.
    Absent,
}

impl Meaning {
    pub fn parse(name: &str) -> Option<Self> {
        match name {
            "ok" => Some(Self::Outcome(OK)),
            "fail" => Some(Self::Outcome(FAIL)),
            "unknown" => Some(Self::Outcome(INFO)),
            "absent" => Some(Self::Absent),
            _ => None,
        }
    }
}

/// Recorded words, in lower case, with their translations.
#[derive(Default)]
pub struct Vocabulary {
    pub functions: Vec<(String, String)>,
    pub outcomes: Vec<(String, Meaning)>,
    pub declared: DeclaredFunctions,
    /// The fields to skip, in their exact spelling.
    pub ignored: Vec<String>,
}

/// The names of the built-in functions that have each property. Python supplies them from the data types.
#[derive(Default)]
pub struct DeclaredFunctions {
    /// They return a result and take no argument.
    pub without_argument: Names,
    /// They take `[old new]`.
    pub comparing: Names,
    /// They return nil if they find nothing.
    pub finding: Names,
    /// They remove a key, and return false if there is none.
    pub deleting: Names,
    /// Jepsen's workloads call them without an argument, so a recorded argument is ignored. Unlike `Names`,
    /// this list and the next are compared with the exact spelling.
    pub jepsen_reads: Vec<String>,
    /// They only acknowledge success, so a result that equals the argument, as in `write(3) -> 3`, is
    /// dropped.
    pub echoing: Vec<String>,
}

/// Names in lower case and without separators, so that "compareandset" matches `compare_and_set`.
#[derive(Default)]
pub struct Names(pub Vec<String>);

impl Names {
    pub fn contains(&self, name: &str) -> bool {
        let simplified = || name.chars().filter(|c| !matches!(c, '_' | '-')).flat_map(char::to_lowercase);
        self.0.iter().any(|known| known.chars().eq(simplified()))
    }
}

impl Vocabulary {
    #[inline]
    pub(crate) fn function(&self, name: &str) -> Option<&str> {
        look_up(&self.functions, name).map(String::as_str)
    }

    /// Returns the declared meaning of a completion, from its error or else from its type.
    ///
    /// `kind` is the type of the event, such as "fail", and `error` is the source text of its error, or "".
    #[inline]
    pub(crate) fn meaning(&self, kind: &str, error: &str) -> Option<Meaning> {
        if self.outcomes.is_empty() || kind == "invoke" {
            return None;
        }
        [first_word(error), kind].into_iter().find_map(|word| look_up(&self.outcomes, word)).copied()
    }
}

#[inline]
fn look_up<'a, T>(entries: &'a [(String, T)], word: &str) -> Option<&'a T> {
    let lower_case = || word.chars().flat_map(char::to_lowercase);
    entries.iter().find(|(recorded, _)| recorded.chars().eq(lower_case())).map(|(_, translation)| translation)
}

/// Returns the word in an error's source text: `timeout` in `:timeout`, `"timeout"` or `[:timeout "10 s"]`.
fn first_word(error: &str) -> &str {
    let error = error.trim_start_matches(['[', ' ', '\t', '\n']);
    let word = match error.strip_prefix('"') {
        Some(string) => string.split('"').next(),
        None => error.trim_start_matches(':').split([' ', '\t', '\n', '\r', ',', ']']).next(),
    };
    word.unwrap_or_default().trim()
}
