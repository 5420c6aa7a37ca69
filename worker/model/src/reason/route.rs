//! The requests that a reason is about: "requests for POST /orders/* of shop".

use std::fmt;

/// A route without its path, any segment of which can be a visitor's name or token.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct UnnamedRoute<'a> {
    pub method: &'a str,
}

impl<'a> UnnamedRoute<'a> {
    /// Precedes each route in a reason.
    pub const INTRODUCTION: &'static str = "requests for ";

    /// The route with which `text` begins, and what follows its path.
    fn parse(text: &'a str) -> Option<(Self, &'a str)> {
        let (method, path) = text.split_once(" /")?;
        let is_method = method.bytes().all(|byte| byte.is_ascii_uppercase());
        is_method.then(|| (Self { method }, path.trim_start_matches(|c| c != ' ')))
    }

    /// `reason` with each of its routes unnamed.
    pub fn replace_all(reason: &'a str) -> String {
        let parts = reason.split(Self::INTRODUCTION).enumerate();
        let parts = parts.map(|(index, part)| match Self::parse(part) {
            Some((route, rest)) if index > 0 => format!("{route}{rest}"),
            _ => part.to_owned(),
        });
        Vec::from_iter(parts).join(Self::INTRODUCTION)
    }
}

impl fmt::Display for UnnamedRoute<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "one {} route", self.method)
    }
}
