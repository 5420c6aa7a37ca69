//! Judges what a check's program printed. The exit status alone is not enough: many tools exit 0
//! and only print what is wrong.

mod judge;
mod keywords;
mod locate;
mod merge;
mod origin;
mod own_lines;
mod owner_line;
mod redact;
mod summary;

pub use judge::{ProgramExit, by_hand, judge, missing_program, needed_program};
pub use locate::located;
pub use merge::merged;
pub use origin::{begins_section, section_head};
pub use owner_line::has_line;
pub use owner_line::{OwnerSearch, lead_to_owner};
