//! Parsers for the formats of research checkers, whose files can be large.
//!
//! Each format has a module with a function `read`, from the bytes of a file to a `History`. Python's
//! `histories/formats/academic/` detects the formats, documents their conventions, and writes them.
//!
//! * `history`: the result and the error of all parsers.
//! * `text`: what the text formats share.
//! * `awdit`, `plume`: transactions, as text.
//! * `cobra`, `dbcop`: transactions, in binary.
//! * `limo`, `polylin`: calls on one object, as text.

mod awdit;
mod cobra;
mod dbcop;
mod history;
mod limo;
mod plume;
mod polylin;
mod text;

pub use awdit::read as awdit;
pub use cobra::read as cobra;
pub use dbcop::read as dbcop;
pub use history::{FormatError, History, InterruptPoller};
pub use limo::read as limo;
pub use plume::read as plume;
pub use polylin::read as polylin;
