//! The input files, read within limits, and places in them.

use std::sync::Arc;

use windlass_model::snapshot::as_text;

/// Of all files together.
pub const MAX_INPUT_BYTES: usize = 16 * 1024 * 1024;
const MAX_FILES: usize = 1000;
const MAX_EXCERPT_CHARS: usize = 100;

/// Why nothing can be imported.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct ImportError(pub(super) String);

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct InputLine {
    pub(super) file: Arc<str>,
    /// 0 stands for the whole file.
    pub(super) number: usize,
    pub(super) excerpt: Arc<str>,
}

impl InputLine {
    pub(super) fn new(file: &Arc<str>, number: usize, text: &str) -> Self {
        let mut excerpt: String = text.chars().take(MAX_EXCERPT_CHARS).collect();
        if excerpt.len() < text.len() {
            excerpt.push('…');
        }
        Self {
            file: Arc::clone(file),
            number,
            excerpt: excerpt.into(),
        }
    }

    pub(super) fn error(&self, message: impl AsRef<str>) -> ImportError {
        let (file, message) = (&self.file, message.as_ref());
        ImportError(match self.number {
            0 => format!("{file}: {message}"),
            number => format!("{file}:{number}: {message}"),
        })
    }
}

pub(super) struct InputFile {
    pub(super) name: Arc<str>,
    pub(super) bytes: Vec<u8>,
}

/// Takes a path and the main file that refers to it. Returns where the file was found, and its content.
type Open = fn(&str, Option<&str>) -> Result<(String, Vec<u8>), String>;

pub struct ImportSources {
    open: Open,
    bytes: usize,
    names: Vec<String>,
}

impl ImportSources {
    pub fn new(open: Open) -> Self {
        Self {
            open,
            bytes: 0,
            names: Vec::new(),
        }
    }

    /// The files that were read.
    pub fn names(mut self) -> Vec<String> {
        self.names.sort();
        self.names.dedup();
        self.names
    }

    pub(super) fn read(
        &mut self,
        path: &str,
        main: Option<&str>,
    ) -> Result<InputFile, ImportError> {
        let failed = |why: String| ImportError(format!("cannot read {path}: {why}"));
        let too_large = || {
            failed(format!(
                "one import reads at most {MAX_FILES} files and {} MiB",
                MAX_INPUT_BYTES >> 20
            ))
        };
        if self.names.len() == MAX_FILES || self.bytes > MAX_INPUT_BYTES {
            return Err(too_large());
        }
        let (name, bytes) = (self.open)(path, main).map_err(failed)?;
        self.bytes += bytes.len();
        if self.bytes > MAX_INPUT_BYTES {
            return Err(too_large());
        }
        let bytes = as_text(&bytes).into_owned();
        if bytes.contains(&0) {
            return Err(failed(
                "it is not text. Convert a zone in BIND's raw format with `named-compilezone -f raw -o OUT ZONE FILE`".to_owned(),
            ));
        }
        self.names.push(name.clone());
        Ok(InputFile {
            name: name.into(),
            bytes,
        })
    }
}
