//! Changes the challenge zone at its hidden primary, with signed updates (RFC 2136, TSIG).

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use hickory_net::client::Client;
use hickory_net::runtime::TokioRuntimeProvider;
use hickory_net::tcp::TcpClientStream;
use hickory_net::xfer::{DnsHandle as _, FirstAnswer as _};
use hickory_net::{DnsMultiplexer, NetError};
use hickory_proto::op::update_message::delete_rrset;
use hickory_proto::op::{DnsRequest, Message, ResponseCode, UpdateMessage as _};
use hickory_proto::rr::rdata::TXT;
use hickory_proto::rr::rdata::tsig::TsigAlgorithm;
use hickory_proto::rr::{Name, RData, Record, TSigner};
use windlass_adapters::dns_client::fqdn;
use windlass_model::acme::OrderFailure;
use windlass_model::acme::desired::Dns;
use windlass_model::model::challenge::{KEY_NAME, KEY_SECRET};
use windlass_model::secrets::SecretText;

use super::error::OrderError;

const TRY: Duration = Duration::from_secs(5);
/// As short as possible: resolvers may cache a record for this long, and the next order of the same
/// name has another one.
const TTL: u32 = 1;
/// How far the two clocks may differ (RFC 8945).
const FUDGE: u16 = 300;

/// The texts for each name. An order for `example.org` and `*.example.org` has two at one name.
pub(super) type Texts = BTreeMap<String, BTreeSet<String>>;

/// One message for all names, so that the primary applies all changes or none.
pub(super) async fn update(
    dns: &Dns,
    texts: &Texts,
    key: Option<&SecretText>,
) -> Result<(), OrderError> {
    let Some(key) = key else {
        return Err(OrderError::local(format!(
            "the worker was not given the secret `{KEY_SECRET}` that signs changes of {}",
            dns.zone
        )));
    };
    let message = message(dns, texts).map_err(OrderError::local)?;
    let signer = signer(key).map_err(OrderError::local)?;
    let sent = tokio::time::timeout(TRY * 2, send_update(dns, message, signer)).await;
    let why = match sent {
        Ok(Ok(ResponseCode::NoError)) => return Ok(()),
        Ok(Ok(code)) => refused(dns, code),
        Ok(Err(error)) => error_text(&error),
        Err(_) => "it does not answer".to_owned(),
    };
    let why = format!(
        "{}, the primary of {}, rejects the record: {why}",
        dns.primary, dns.zone
    );
    Err(OrderError::new(OrderFailure::PathBroken, why))
}

fn message(dns: &Dns, texts: &Texts) -> Result<Message, String> {
    let zone = name(dns.zone.as_str())?;
    let mut whole: Option<Message> = None;
    for (target, texts) in texts {
        let at = name(target)?;
        // Only its name and type count.
        let old = Record::from_rdata(at.clone(), 0, txt("")?);
        let cleared = delete_rrset(old, zone.clone(), false);
        let all = match &mut whole {
            Some(all) => {
                all.add_updates(cleared.authorities);
                all
            }
            none => none.insert(cleared),
        };
        for text in texts {
            all.add_update(Record::from_rdata(at.clone(), TTL, txt(text)?));
        }
    }
    whole.ok_or_else(|| "the order has no challenges".to_owned())
}

fn txt(text: &str) -> Result<RData, String> {
    let data = TXT::try_from(text.to_owned());
    data.map(RData::TXT)
        .map_err(|error| format!("a challenge does not fit into a TXT record: {error}"))
}

fn name(text: &str) -> Result<Name, String> {
    fqdn(text).map_err(|_| format!("{text:?} is not a name"))
}

/// The errors show nothing of the key.
fn signer(key: &SecretText) -> Result<TSigner, String> {
    let bytes = BASE64_STANDARD.decode(key.reveal().trim());
    let bytes = bytes.map_err(|_| {
        format!("the secret `{KEY_SECRET}` is not base64, as `tsig-keygen -a hmac-sha256 {KEY_NAME}` makes it")
    })?;
    let signer = TSigner::new(bytes, TsigAlgorithm::HmacSha256, name(KEY_NAME)?, FUDGE);
    signer.map_err(|_| format!("the secret `{KEY_SECRET}` cannot sign"))
}

async fn send_update(
    dns: &Dns,
    message: Message,
    signer: TSigner,
) -> Result<ResponseCode, NetError> {
    let provider = TokioRuntimeProvider::new();
    let (connecting, handle) = TcpClientStream::new(dns.primary.socket, None, Some(TRY), provider);
    let stream = DnsMultiplexer::new(connecting.await?, handle)
        .with_timeout(TRY)
        .with_signer(signer);
    let (client, background) = Client::<TokioRuntimeProvider>::from_sender(stream);
    let background = tokio::spawn(background);
    let answer = client.send(DnsRequest::from(message)).first_answer().await;
    background.abort();
    Ok(answer?.metadata.response_code)
}

fn refused(dns: &Dns, code: ResponseCode) -> String {
    match code {
        ResponseCode::NotAuth => not_trusted(),
        ResponseCode::Refused => format!(
            "REFUSED: its `update-policy` does not let the key `{KEY_NAME}` change {}",
            dns.zone
        ),
        ResponseCode::NotImp | ResponseCode::NotZone => {
            format!("{code}: it does not accept updates of the zone")
        }
        ResponseCode::ServFail => "SERVFAIL: it could not load or write the zone".to_owned(),
        other => other.to_string(),
    }
}

fn not_trusted() -> String {
    format!(
        "it does not accept the signature (TSIG): the secret `{KEY_SECRET}` is not the one that it has for the key \
         `{KEY_NAME}`, or its clock is more than five minutes off"
    )
}

/// The primary does not sign its refusal of a signature, which the library reports as an invalid
/// response.
fn error_text(error: &NetError) -> String {
    match error {
        NetError::Timeout => "it does not answer".to_owned(),
        NetError::Io(error) => error.to_string(),
        other => {
            let text = other.to_string();
            let signature = ["HMAC", "TSIG", "tsig", "signature"];
            match signature.iter().any(|word| text.contains(word)) {
                true => not_trusted(),
                false => text,
            }
        }
    }
}
