//! Finds where and how the values of a file are written, by their JSON pointers. A value that an
//! alias or `<<` brings is found at its anchor.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::ops::Range;

use super::at::small;
use super::read::{read, text};
use super::spaces::between_values;
use super::tree::{Placed, Tree, range};
use crate::finding::Location;
use crate::snapshot::as_text;

pub(crate) struct WrittenValues<'a> {
    file: &'a str,
    bytes: &'a [u8],
    /// Most files need none.
    index: OnceCell<ValueIndex>,
}

#[derive(Default)]
struct ValueIndex {
    text: String,
    places: BTreeMap<String, (Location, Option<Range<usize>>)>,
}

impl<'a> WrittenValues<'a> {
    pub(crate) const fn new(file: &'a str, bytes: &'a [u8]) -> Self {
        let index = OnceCell::new();
        Self { file, bytes, index }
    }

    /// The place of the value, or of the nearest one around it.
    pub(crate) fn place(&self, mut pointer: &str) -> Location {
        loop {
            if let Some((place, _)) = self.index().places.get(pointer) {
                return place.clone();
            }
            match pointer.rsplit_once('/') {
                Some((above, _)) => pointer = above,
                None => return Location::file(self.file),
            }
        }
    }

    /// The characters of a number.
    pub(crate) fn text(&self, pointer: &str) -> Option<&str> {
        let index = self.index();
        let (_, range) = index.places.get(pointer)?;
        Some(index.text.get(range.clone()?)?.trim())
    }

    /// The pointer of a key in a map.
    pub(crate) fn below(pointer: &str, key: &str) -> String {
        format!("{pointer}/{}", key.replace('~', "~0").replace('/', "~1"))
    }

    fn index(&self) -> &ValueIndex {
        self.index.get_or_init(|| {
            let bytes = as_text(self.bytes);
            let text = between_values(text(self.file, &bytes).unwrap_or_default());
            let mut index = ValueIndex {
                text: text.to_string(),
                ..ValueIndex::default()
            };
            if let Ok(document) = read::<Placed>(&text) {
                self.add(&mut index, String::new(), &document);
            }
            index
        })
    }

    fn add(&self, index: &mut ValueIndex, pointer: String, value: &Placed) {
        if let Tree::List(items) = &**value {
            for (number, item) in items.iter().enumerate() {
                self.add(index, format!("{pointer}/{number}"), item);
            }
        }
        for (key, below) in value.entries() {
            self.add(index, Self::below(&pointer, key), below);
        }
        let at = &value.defined;
        let place = Location::new(self.file, small(at.line()), small(at.column()));
        index.places.insert(pointer, (place, range(at)));
    }
}
