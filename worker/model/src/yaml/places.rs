//! Finds many places in one file, which is parsed once for all of them.

use super::tree::{Placed, Tree, document};
use crate::finding::Location;

/// A path is the keys and indexes that lead to a value.
pub struct FilePlaces<'a> {
    file: &'a str,
    document: Option<Placed>,
}

impl<'a> FilePlaces<'a> {
    pub fn new(file: &'a str, bytes: &[u8]) -> Self {
        let document = document(file, bytes);
        Self { file, document }
    }

    /// The place of the last key or item of the path that the file has.
    pub fn of(&self, path: &[String]) -> Location {
        let mut place = Location::file(self.file);
        let mut value = self.document.as_ref();
        for step in path {
            let Some((at, below)) = value.and_then(|value| self.step(value, step)) else {
                break;
            };
            (place, value) = (at, Some(below));
        }
        place
    }

    fn step<'t>(&self, value: &'t Placed, step: &str) -> Option<(Location, &'t Placed)> {
        if let Tree::List(items) = &**value {
            let item = items.get(step.parse::<usize>().ok()?)?;
            return Some((item.location(self.file), item));
        }
        let (key, below) = value.named(step)?;
        Some((key.location(self.file), below))
    }

    /// The path to the key or item at this place.
    pub fn path_to(&self, place: &Location) -> Option<Vec<String>> {
        self.search(self.document.as_ref()?, place)
    }

    fn search(&self, value: &Placed, place: &Location) -> Option<Vec<String>> {
        let visit = |step: String, at: Location, below: &Placed| {
            let here = || (at == *place).then(Vec::new);
            let mut path = self.search(below, place).or_else(here)?;
            path.insert(0, step);
            Some(path)
        };
        if let Tree::List(items) = &**value {
            let mut items = items.iter().enumerate();
            return items
                .find_map(|(index, it)| visit(index.to_string(), it.location(self.file), it));
        }
        let mut entries = value.entries().iter();
        entries.find_map(|(key, below)| visit(key.value.clone(), key.location(self.file), below))
    }
}
