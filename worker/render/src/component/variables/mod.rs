//! The key `var_types` of component.yaml: what a component's variables take, the one form in which
//! templates get them, and how an override meets the value above it.

mod arguments;
mod declaration;
mod editor;
mod lost;
mod overlay;
mod problem;
mod reader;
mod scalar;
mod table;
mod var_type;
mod wording;

pub use arguments::{ArgumentError, argument_help, bind_arguments, task_usage};
pub(super) use arguments::{argument_mistakes, has_required_argument};
pub(super) use declaration::declare;
pub use editor::{declaration_schema, variable_schema};
pub use overlay::spellings;
pub(crate) use overlay::{Layer, like_default};
pub(crate) use problem::findings_in;
pub(crate) use reader::VarReader;
pub(crate) use scalar::milliseconds;
pub use table::table;
pub(crate) use var_type::VarTypes;
