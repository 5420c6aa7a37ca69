//! Makes keys, and derives their public halves. `openssl` and `ssh-keygen` do the arithmetic: both
//! are on every machine that reaches nodes, and a private key never is an argument.

use std::io::Write as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context as _, anyhow, ensure};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use windlass_model::secrets::SecretText;
use windlass_render::component::secret_entry::KeyKind;

/// What PKCS #8 has before the 32 bytes of an X25519 key (RFC 8410).
const X25519: &[u8] = b"\x30\x2e\x02\x01\x00\x30\x05\x06\x03\x2b\x65\x6e\x04\x22\x04\x20";

/// 32 letters and digits, each equally likely.
pub fn password() -> anyhow::Result<SecretText> {
    drawn_from(char::is_ascii_alphanumeric, 32)
}

pub fn hexadecimal(length: usize) -> anyhow::Result<SecretText> {
    drawn_from(|c| matches!(c, '0'..='9' | 'a'..='f'), length)
}

fn drawn_from(is_allowed: fn(&char) -> bool, length: usize) -> anyhow::Result<SecretText> {
    let mut text = String::new();
    while text.len() < length {
        let drawn = random()?.map(|byte| char::from(byte & 0x7f));
        text.extend(drawn.into_iter().filter(is_allowed));
    }
    Ok(SecretText::new(&text[..length]))
}

/// A new secret. `name` is the subject of a certificate.
pub fn secret(kind: KeyKind, name: &str) -> anyhow::Result<SecretText> {
    let text = match kind {
        KeyKind::Password => return password(),
        KeyKind::Random | KeyKind::Tsig => STANDARD.encode(random()?),
        KeyKind::Wireguard => {
            // Clamped (RFC 7748), as the interface reports it back.
            let mut key = random()?;
            key[0] &= 0xf8;
            key[31] = key[31] & 0x7f | 0x40;
            STANDARD.encode(key)
        }
        KeyKind::Ssh => {
            let folder = private_folder()?;
            let file = folder.path().join("key");
            let words = ["-q", "-t", "ed25519", "-N", "", "-C", name, "-f"];
            run(Command::new("ssh-keygen").args(words).arg(&file), b"")?;
            std::fs::read_to_string(file)?
        }
        KeyKind::Rsa => String::from_utf8(openssl(&["genrsa", "3072"], b"")?)?,
        KeyKind::X509 => {
            let subject = name.split_once('.').map_or(name, |(_, node)| node);
            let mut parameters = rcgen::CertificateParams::new([subject.to_owned()])?;
            let common = rcgen::DnType::CommonName;
            parameters.distinguished_name.push(common, subject);
            let key = x509_key()?;
            parameters.self_signed(&key)?.pem() + &key.serialize_pem()
        }
    };
    Ok(SecretText::new(text.trim_end()))
}

/// Components rely on this curve, whatever rcgen's default is.
fn x509_key() -> Result<rcgen::KeyPair, rcgen::Error> {
    rcgen::KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)
}

/// The public half, if the kind has one. No error quotes the secret.
pub fn public_half(kind: KeyKind, secret: &SecretText) -> anyhow::Result<Option<String>> {
    let pem = format!("{}\n", secret.reveal());
    let half = match kind {
        KeyKind::Random | KeyKind::Tsig | KeyKind::Password => return Ok(None),
        KeyKind::Wireguard => {
            let key = STANDARD.decode(secret.reveal()).ok();
            let key = key.filter(|key| key.len() == 32);
            let key = key.context("it is not 32 bytes in base64, as `wg genkey` prints them")?;
            let words = ["pkey", "-inform", "DER", "-pubout", "-outform", "DER"];
            let public = openssl(&words, &[X25519, &key].concat())?;
            let public = public
                .last_chunk::<32>()
                .context("openssl printed no key")?;
            STANDARD.encode(public).into_bytes()
        }
        KeyKind::Ssh => {
            let folder = private_folder()?;
            let mut file = tempfile::NamedTempFile::new_in(folder.path())?;
            file.write_all(pem.as_bytes())?;
            let words = ["-y", "-P", "", "-f"];
            run(Command::new("ssh-keygen").args(words).arg(file.path()), b"")?
        }
        KeyKind::Rsa => openssl(&["rsa", "-passin", "pass:", "-pubout"], pem.as_bytes())?,
        KeyKind::X509 => openssl(&["x509"], pem.as_bytes())?,
    };
    Ok(Some(String::from_utf8(half)?.trim_end().to_owned()))
}

/// A folder that only the user can enter, in memory where the machine has `/dev/shm`.
pub fn private_folder() -> std::io::Result<tempfile::TempDir> {
    let memory = Some(Path::new("/dev/shm")).filter(|memory| memory.is_dir());
    tempfile::Builder::new()
        .prefix("windlass-")
        .permissions(std::fs::Permissions::from_mode(0o700))
        .tempdir_in(memory.map_or_else(std::env::temp_dir, Path::to_owned))
}

fn random() -> anyhow::Result<[u8; 32]> {
    let mut bytes = [0; 32];
    let source = crate::tls_client::crypto_provider().secure_random;
    let filled = source.fill(&mut bytes);
    filled.map_err(|_| anyhow!("this machine gives no random numbers"))?;
    Ok(bytes)
}

fn openssl(words: &[&str], input: &[u8]) -> anyhow::Result<Vec<u8>> {
    run(Command::new("openssl").args(words), input)
}

fn run(command: &mut Command, input: &[u8]) -> anyhow::Result<Vec<u8>> {
    let program = command.get_program().display().to_string();
    command.stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut child = command.stderr(Stdio::piped()).spawn().with_context(|| {
        format!("cannot run `{program}`; `apt install openssl openssh-client` brings it")
    })?;
    let pipe = child.stdin.take();
    // A program that ends without reading everything says why.
    let ended = std::thread::scope(|scope| {
        scope.spawn(move || pipe.map(|mut pipe| pipe.write_all(input)));
        child.wait_with_output()
    })?;
    let said = String::from_utf8_lossy(&ended.stderr);
    let first = said.lines().next().unwrap_or("it failed");
    ensure!(ended.status.success(), "{program}: {first}");
    Ok(ended.stdout)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_public_half_of_a_curve_key_is_that_of_rfc_7748() {
        let alice = SecretText::new("dwdtCnMYpX08FsFyUbJmRd9ML4frwJkqsXf7pR25LCo=");
        let public = public_half(KeyKind::Wireguard, &alice).unwrap();
        assert_eq!(
            public.as_deref(),
            Some("hSDwCYkwp1R0i33ctD73Wg2/Og0mOBr066SpjqqbTmo=")
        );
    }

    #[test]
    fn an_x509_key_is_on_p_256() {
        let key = x509_key().unwrap();
        assert!(key.is_compatible(&rcgen::PKCS_ECDSA_P256_SHA256));
    }

    #[test]
    fn what_is_no_key_is_refused_without_being_quoted() {
        for kind in [
            KeyKind::Wireguard,
            KeyKind::Ssh,
            KeyKind::Rsa,
            KeyKind::X509,
        ] {
            let error = public_half(kind, &SecretText::new("hunter2")).unwrap_err();
            assert!(!format!("{error:#}").contains("hunter2"), "{error:#}");
        }
    }
}
