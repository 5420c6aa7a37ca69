//! Encrypts and decrypts stored texts. Each starts a process, so it runs on a blocking thread and
//! delays no other task.

use windlass_adapters::secrets::AtRest;
use windlass_adapters::secrets::age::AgeError;
use windlass_model::secrets::SecretText;

pub(super) async fn sealed(at_rest: &AtRest, text: SecretText) -> Result<String, String> {
    if !at_rest.seals() {
        return Ok(text.reveal().to_owned());
    }
    let at_rest = at_rest.clone();
    let sealing = tokio::task::spawn_blocking(move || at_rest.seal(&text));
    let sealed = sealing.await.map_err(|error| error.to_string())?;
    sealed.map_err(|error| format!("encryption failed: {error}"))
}

/// `None`: the text is encrypted to another identity, such as an earlier one of this worker.
pub(super) async fn opened(at_rest: &AtRest, text: Vec<u8>) -> Result<Option<SecretText>, String> {
    let at_rest = at_rest.clone();
    let opening = tokio::task::spawn_blocking(move || {
        let text = String::from_utf8(text).map_err(|_| "it is not text".to_owned())?;
        match at_rest.open(&text) {
            Ok(secret) => Ok(Some(secret)),
            Err(AgeError::NotForUs) => Ok(None),
            Err(error) => Err(format!("decryption failed: {error}")),
        }
    });
    opening.await.map_err(|error| error.to_string())?
}
