//! Keeps a worker from acting on a release or a plan that it would misread.

/// The newest format that this version understands.
const NEWEST: u32 = 1;

/// The format of a release or a plan. It is higher than 1 only where the previous release's worker
/// must not ignore some of the data.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FormatVersion(pub u32);

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("its format {found} is too new for this version; upgrade Windlass")]
pub struct NewerFormat {
    found: u32,
}

impl Default for FormatVersion {
    fn default() -> Self {
        Self(1)
    }
}

impl FormatVersion {
    /// Fails if this version must not act on what has the format.
    pub fn check(self) -> Result<(), NewerFormat> {
        if self.0 > NEWEST {
            return Err(NewerFormat { found: self.0 });
        }
        Ok(())
    }
}
