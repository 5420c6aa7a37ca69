//! Encodes messages to and from a process that renders: one value, then members in the order that
//! the value gives. Each part follows its length, so one stream can carry several messages.

use std::io::{BufWriter, ErrorKind, Read, Result, Write};

use serde::Serialize;
use serde::de::DeserializeOwned;

/// What a pipe holds.
const BUFFER_BYTES: usize = 64 * 1024;
/// Empty members take more memory than input, so a limit on the input does not bound them.
const MAX_MEMBERS: u64 = 1 << 20;

pub(crate) fn write<'a>(
    pipe: impl Write,
    value: &impl Serialize,
    members: impl IntoIterator<Item = &'a [u8]>,
) -> Result<()> {
    write_encoded(pipe, &serde_json::to_vec(value)?, members)
}

pub(super) fn write_encoded<'a>(
    pipe: impl Write,
    json: &[u8],
    members: impl IntoIterator<Item = &'a [u8]>,
) -> Result<()> {
    let mut pipe = BufWriter::with_capacity(BUFFER_BYTES, pipe);
    let members = Vec::from_iter(members);
    write_part(&mut pipe, json)?;
    pipe.write_all(&(members.len() as u64).to_be_bytes())?;
    for member in members {
        write_part(&mut pipe, member)?;
    }
    pipe.flush()
}

fn write_part(pipe: &mut impl Write, bytes: &[u8]) -> Result<()> {
    pipe.write_all(&(bytes.len() as u64).to_be_bytes())?;
    pipe.write_all(bytes)
}

/// Reads one message. If `input` is untrusted, the caller must limit its size.
pub(crate) fn read<T: DeserializeOwned>(input: impl Read) -> Result<(T, Vec<Vec<u8>>)> {
    let (json, members) = read_encoded(input)?;
    // Parsed last, so that the sender can encode its next message meanwhile.
    Ok((serde_json::from_slice(&json)?, members))
}

pub(super) fn read_encoded(mut input: impl Read) -> Result<(Vec<u8>, Vec<Vec<u8>>)> {
    let json = read_part(&mut input)?;
    let count = read_number(&mut input)?;
    if count > MAX_MEMBERS {
        return Err(ErrorKind::InvalidData.into());
    }
    let members = (0..count)
        .map(|_| read_part(&mut input))
        .collect::<Result<Vec<_>>>()?;
    Ok((json, members))
}

fn read_number(input: &mut impl Read) -> Result<u64> {
    let mut bytes = [0; 8];
    input.read_exact(&mut bytes)?;
    Ok(u64::from_be_bytes(bytes))
}

fn read_part(input: &mut impl Read) -> Result<Vec<u8>> {
    let length = read_number(input)?;
    let mut bytes = Vec::with_capacity(length.min(BUFFER_BYTES as u64) as usize);
    if input.take(length).read_to_end(&mut bytes)? as u64 != length {
        return Err(ErrorKind::UnexpectedEof.into());
    }
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_is_read_whole_or_not_at_all() {
        let mut bytes = Vec::new();
        write(&mut bytes, &7_u8, ["", "ab"].map(str::as_bytes)).unwrap();
        let expected = (7, vec![Vec::new(), b"ab".to_vec()]);
        assert_eq!(read::<u8>(bytes.as_slice()).unwrap(), expected);
        assert!((0..bytes.len()).all(|end| read::<u8>(&bytes[..end]).is_err()));
        assert!(read::<u8>([0xff_u8; 32].as_slice()).is_err());
    }
}
