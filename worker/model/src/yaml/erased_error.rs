//! The error that types see behind `erased`. It records which of serde's constructors was called, so
//! that the parser can build its own error from it, with the same kind and place.

use std::fmt::Display;

use serde::de::{Error, Expected, Unexpected};

pub(super) type Names = &'static [&'static str];

#[derive(Debug, thiserror::Error)]
#[error("{}", self.replay::<serde::de::value::Error>())]
pub(super) struct ErasedError(Box<Cause>);

#[derive(Debug)]
enum Cause {
    /// The parser's own error, which waits in an `ErrorSlot`.
    Parser,
    Custom(String),
    Type {
        found: String,
        expected: String,
    },
    Value {
        found: String,
        expected: String,
    },
    Length(usize, String),
    UnknownVariant(String, Names),
    UnknownField(String, Names),
    MissingField(&'static str),
    DuplicateField(&'static str),
}

impl ErasedError {
    fn new(cause: Cause) -> Self {
        Self(Box::new(cause))
    }

    pub(super) fn replay<E: Error>(&self) -> E {
        match &*self.0 {
            Cause::Parser => E::custom("invalid YAML"),
            Cause::Custom(message) => E::custom(message),
            Cause::Type { found, expected } => {
                E::invalid_type(Unexpected::Other(found), &expected.as_str())
            }
            Cause::Value { found, expected } => {
                E::invalid_value(Unexpected::Other(found), &expected.as_str())
            }
            Cause::Length(length, expected) => E::invalid_length(*length, &expected.as_str()),
            Cause::UnknownVariant(name, known) => E::unknown_variant(name, known),
            Cause::UnknownField(name, known) => E::unknown_field(name, known),
            Cause::MissingField(name) => E::missing_field(name),
            Cause::DuplicateField(name) => E::duplicate_field(name),
        }
    }
}

impl Error for ErasedError {
    fn custom<T: Display>(message: T) -> Self {
        Self::new(Cause::Custom(message.to_string()))
    }

    fn invalid_type(found: Unexpected<'_>, expected: &dyn Expected) -> Self {
        let (found, expected) = (found.to_string(), expected.to_string());
        Self::new(Cause::Type { found, expected })
    }

    fn invalid_value(found: Unexpected<'_>, expected: &dyn Expected) -> Self {
        let (found, expected) = (found.to_string(), expected.to_string());
        Self::new(Cause::Value { found, expected })
    }

    fn invalid_length(length: usize, expected: &dyn Expected) -> Self {
        Self::new(Cause::Length(length, expected.to_string()))
    }

    fn unknown_variant(name: &str, known: Names) -> Self {
        Self::new(Cause::UnknownVariant(name.to_owned(), known))
    }

    fn unknown_field(name: &str, known: Names) -> Self {
        Self::new(Cause::UnknownField(name.to_owned(), known))
    }

    fn missing_field(name: &'static str) -> Self {
        Self::new(Cause::MissingField(name))
    }

    fn duplicate_field(name: &'static str) -> Self {
        Self::new(Cause::DuplicateField(name))
    }
}

/// Keeps the parser's error while a placeholder passes through a type's code.
pub(super) struct ErrorSlot<E>(Option<E>);

impl<E: Error> ErrorSlot<E> {
    /// Runs `work`, and converts its error to the parser's.
    pub(super) fn around(work: impl FnOnce(&mut Self) -> Result<(), ErasedError>) -> Result<(), E> {
        let mut slot = Self(None);
        work(&mut slot).map_err(|error| match (&*error.0, slot.0) {
            (Cause::Parser, Some(kept)) => kept,
            _ => error.replay(),
        })
    }

    pub(super) fn keep<T>(&mut self, result: Result<T, E>) -> Result<T, ErasedError> {
        result.map_err(|error| {
            self.0 = Some(error);
            ErasedError::new(Cause::Parser)
        })
    }
}
