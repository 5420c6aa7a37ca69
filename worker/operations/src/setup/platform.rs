//! The processor and C library that a machine has, or that a program needs.

/// Prints what [`LinuxPlatform::of_machine`] reads.
pub(crate) const SCRIPT: &str =
    r#"echo; echo "platform $(od -An -j18 -N2 -tu2 /bin/sh) $(getconf GNU_LIBC_VERSION)""#;

const SHT_GNU_VERNEED: usize = 0x6fff_fffe;
const VER_FLG_WEAK: usize = 2;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct LinuxPlatform {
    /// As Debian names it.
    pub(crate) architecture: String,
    /// The N of glibc 2.N, where it is known.
    pub(crate) glibc: Option<u32>,
}

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum PlatformMismatch {
    #[error("the machine is {machine}, but the program is for {program}")]
    Architecture { machine: String, program: String },
    #[error("the program needs GLIBC_2.{program}, but this machine's libraries have 2.{machine}")]
    Glibc { machine: u32, program: u32 },
}

impl LinuxPlatform {
    pub(crate) fn of_machine(printed: &str) -> Option<Self> {
        let line = printed
            .lines()
            .rev()
            .find_map(|line| line.strip_prefix("platform "))?;
        let mut words = line.split_whitespace();
        Some(Self {
            architecture: architecture(words.next()?.parse().ok()?),
            glibc: words.nth(1).and_then(minor_version),
        })
    }

    /// `None` unless it is an ELF file.
    pub(crate) fn of_program(elf: &[u8]) -> Option<Self> {
        let machine = number(elf, 18, 2).filter(|_| elf.starts_with(b"\x7fELF"))?;
        Some(Self {
            architecture: architecture(machine),
            glibc: needed_glibc(elf),
        })
    }

    pub(crate) fn runs(&self, program: &Self) -> Result<(), PlatformMismatch> {
        if self.architecture != program.architecture {
            return Err(PlatformMismatch::Architecture {
                machine: self.architecture.clone(),
                program: program.architecture.clone(),
            });
        }
        match self.glibc.zip(program.glibc) {
            Some((machine, program)) if machine < program => {
                Err(PlatformMismatch::Glibc { machine, program })
            }
            _ => Ok(()),
        }
    }
}

fn architecture(elf_machine: usize) -> String {
    let name = match elf_machine {
        3 => "i386",
        40 => "armhf",
        62 => "amd64",
        183 => "arm64",
        243 => "riscv64",
        other => return format!("ELF machine {other}"),
    };
    name.to_owned()
}

fn minor_version(version: &str) -> Option<u32> {
    version.strip_prefix("2.")?.split('.').next()?.parse().ok()
}

/// A little-endian field.
fn number(bytes: &[u8], offset: usize, size: usize) -> Option<usize> {
    let field = bytes.get(offset..)?.get(..size)?.iter().rev();
    Some(field.fold(0, |sum, byte| (sum << 8) | usize::from(*byte)))
}

/// The newest version that the loader insists on. The offsets are those of ELF64, see elf(5).
fn needed_glibc(elf: &[u8]) -> Option<u32> {
    let (sections, _) = elf.get(number(elf, 40, 8)?..)?.as_chunks::<64>();
    let content = |header: &[u8]| {
        elf.get(number(header, 24, 8)?..)?
            .get(..number(header, 32, 8)?)
    };
    let needs = sections
        .iter()
        .find(|header| number(*header, 4, 4) == Some(SHT_GNU_VERNEED))?;
    let names = content(sections.get(number(needs, 40, 4)?)?)?;
    let mut newest = None;
    for library in linked_entries(content(needs)?) {
        for version in linked_entries(library.get(number(library, 8, 4)?..)?) {
            let name = names
                .get(number(version, 8, 4)?..)?
                .split(|byte| *byte == 0)
                .next()?;
            if number(version, 4, 2)? & VER_FLG_WEAK == 0 {
                let glibc = str::from_utf8(name).ok()?.strip_prefix("GLIBC_");
                newest = newest.max(glibc.and_then(minor_version));
            }
        }
    }
    newest
}

/// Each entry ends with the distance to the next.
fn linked_entries(first: &[u8]) -> impl Iterator<Item = &[u8]> {
    std::iter::successors(Some(first), |&entry| {
        entry.get(number(entry, 12, 4).filter(|distance| *distance > 0)?..)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_program_runs_here_unless_it_needs_a_newer_glibc() {
        let ended = std::process::Command::new("sh")
            .args(["-c", SCRIPT])
            .output()
            .unwrap();
        let here = LinuxPlatform::of_machine(&String::from_utf8_lossy(&ended.stdout)).unwrap();
        let mut elf = std::fs::read("/bin/true").unwrap();
        assert_eq!(here.runs(&LinuxPlatform::of_program(&elf).unwrap()), Ok(()));
        let version = elf.windows(10).position(|bytes| bytes == b"GLIBC_2.34");
        elf[version.unwrap() + 8] = b'9';
        let verdict = here.runs(&LinuxPlatform::of_program(&elf).unwrap());
        assert!(matches!(
            verdict,
            Err(PlatformMismatch::Glibc { program: 94, .. })
        ));
        for length in 0..elf.len() {
            assert_eq!(
                LinuxPlatform::of_program(&elf[..length]).is_some(),
                length >= 20
            );
        }
    }
}
