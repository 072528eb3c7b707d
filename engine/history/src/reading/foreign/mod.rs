//! Parsers for the formats of research checkers, whose files can be large.
//!
//! Each format has a module with a function `read`, from the bytes of a file to `Columns`. Python's
//! `histories/formats/academic/` detects the formats, documents their conventions, and writes them. In a
//! binary format, the `line` of an error is its byte offset.
//!
//! * `building`: what all parsers share.
//! * `text`: what the text formats share.
//! * `awdit`, `plume`: transactions, as text.
//! * `cobra`, `dbcop`: transactions, in binary.
//! * `limo`, `polylin`: calls on one object, as text.

mod awdit;
mod building;
mod cobra;
mod dbcop;
mod limo;
mod plume;
mod polylin;
mod text;

pub use awdit::read as awdit;
pub use building::InterruptPoller;
pub use cobra::read as cobra;
pub use dbcop::read as dbcop;
pub use limo::read as limo;
pub use plume::read as plume;
pub use polylin::read as polylin;
