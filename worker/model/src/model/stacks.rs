//! The one way in which Rust code reads stacks. It gets the values that the loader made their JSON
//! from, so no stack can fail to fit, and a misspelt field does not compile.

use super::Model;
use super::compose::stack::{Service, Stack};

pub(super) const STACKS: &str = "stacks";

impl Model {
    /// All stacks, ordered by name.
    pub fn stacks(&self) -> impl Iterator<Item = &Stack> {
        let all = self.definitions.get(STACKS).into_iter().flatten();
        all.filter_map(|(_, defined)| defined.stack.as_deref())
    }

    pub fn stack(&self, name: &str) -> Option<&Stack> {
        self.definitions.get(STACKS)?.get(name)?.stack.as_deref()
    }

    /// The services of all stacks.
    pub fn services(&self) -> impl Iterator<Item = &Service> {
        self.stacks().flat_map(|stack| stack.services.values())
    }
}
