//! Readers for other tools' formats whose files can be large. `dscheck.histories.formats` documents each
//! format.

mod awdit;
mod calls;
mod cobra;
mod dbcop;
mod history;
mod plume;
mod rows;
mod text;

pub use awdit::read as awdit;
pub use calls::read as calls;
pub use cobra::read as cobra;
pub use dbcop::read as dbcop;
pub use history::{FormatError, History, InterruptPoller};
pub use plume::read as plume;
pub use rows::read as rows;
