//! The second step of every button: `GET` says what will happen, and `POST` does it. The form
//! carries a digest of what it showed, so that a yes never counts for something else.

use std::sync::Arc;

use axum::extract::{Path, Query, Request, State};
use axum::http::{StatusCode, Uri};
use axum::response::{IntoResponse as _, Redirect, Response};
use axum::routing::get;
use axum::{Extension, Router};
use serde::Deserialize;
use serde_json::json;
use uuid::Uuid;
use windlass_model::ids::{ClusterName, Digest};
use windlass_report::report::message::Text;

use super::deed::Consent;
use super::origin::FormReader;
use super::proposal::{Button, ButtonTarget, Proposal};
use super::sign_in;
use crate::web::ui::CommitSources;
use crate::web::ui::html::sentence;
use crate::web::ui::layout::{Frame, HEADERS, Template, Visitor, failed, respond};
use crate::worker_state::Api;

static VIEW: Template = Template::new(include_str!("confirm.html"));

/// Characters of a hold's reason.
const LONGEST_REASON: usize = 200;

#[derive(Debug)]
struct Buttons {
    api: Arc<Api>,
    forms: FormReader,
}

#[derive(Deserialize)]
struct ConfirmForm {
    shown: String,
    id: String,
    #[serde(default)]
    reason: String,
}

/// A button that a person may press.
struct Pressed {
    cluster: ClusterName,
    button: Button,
    by: String,
}

type Shared = State<Arc<Buttons>>;
type Address = Path<(ClusterName, Button)>;

pub(super) fn router(api: Arc<Api>) -> Router {
    let forms = FormReader::new();
    Router::new()
        .route("/clusters/{cluster}/confirm/{action}", get(ask).post(act))
        .with_state(Arc::new(Buttons { api, forms }))
}

async fn ask(
    State(buttons): Shared,
    Extension(visitor): Extension<Visitor>,
    Extension(sources): Extension<CommitSources>,
    Path(address): Address,
    Query(target): Query<ButtonTarget>,
    uri: Uri,
) -> Result<Response, Response> {
    let pressed = Pressed::new(&buttons.api, visitor, address, &uri)?;
    let proposal = pressed.proposal((&buttons.api, &sources), &target).await?;
    Ok(pressed.form(StatusCode::OK, &proposal, ""))
}

async fn act(
    State(buttons): Shared,
    Extension(visitor): Extension<Visitor>,
    Extension(sources): Extension<CommitSources>,
    Path(address): Address,
    Query(target): Query<ButtonTarget>,
    request: Request,
) -> Result<Response, Response> {
    let pressed = Pressed::new(&buttons.api, visitor, address, request.uri())?;
    let form: ConfirmForm = buttons.forms.read(request).await?;
    let proposal = pressed.proposal((&buttons.api, &sources), &target).await?;
    let id = Uuid::try_parse(&form.id).ok();
    let Some(id) = id.filter(|_| form.shown == digest(&proposal)) else {
        let words = "Nothing was done, because the situation has changed. Review it again.";
        return Err(pressed.form(StatusCode::CONFLICT, &proposal, words));
    };
    let Pressed {
        cluster,
        button,
        by,
    } = &pressed;
    let reason = form.reason.trim();
    if *button == Button::Hold && !is_reason(reason) {
        let words = format!("Give a reason, in one line of at most {LONGEST_REASON} characters.");
        return Err(pressed.form(StatusCode::UNPROCESSABLE_ENTITY, &proposal, &words));
    }
    let (question, consent) = (proposal.question.plain(), Consent { id, by, reason });
    let done = proposal
        .deed
        .carry_out(&buttons.api, cluster, &consent)
        .await;
    if let Err(error) = done {
        let error = format!("{error:#}");
        tracing::error!(%cluster, by, question, error, "cannot do what was confirmed in the web UI");
        let words = Text::fill("That failed: {}", [error]);
        return Err(pressed.notice(StatusCode::SERVICE_UNAVAILABLE, "It did not work", &words));
    }
    tracing::info!(%cluster, by, question, "confirmed in the web UI");
    Ok((HEADERS, Redirect::to(&button.view(cluster))).into_response())
}

impl Pressed {
    fn new(
        api: &Api,
        visitor: Visitor,
        (cluster, button): (ClusterName, Button),
        uri: &Uri,
    ) -> Result<Self, Response> {
        let Some(by) = visitor.name else {
            return Err(sign_in::required(visitor.may_sign_in, uri));
        };
        if !api.clusters.contains(&cluster) {
            let words = "No cluster of this name is watched.\n";
            return Err((StatusCode::NOT_FOUND, HEADERS, words).into_response());
        }
        Ok(Self {
            cluster,
            button,
            by,
        })
    }

    async fn proposal(
        &self,
        worker: (&Api, &CommitSources),
        target: &ButtonTarget,
    ) -> Result<Proposal, Response> {
        let offer = self.button.offer(worker, &self.cluster, target).await;
        let offer = offer.map_err(|error| failed(&error))?;
        offer.map_err(|why| self.notice(StatusCode::CONFLICT, "There is nothing to do", &why))
    }

    fn form(&self, status: StatusCode, proposal: &Proposal, trouble: &str) -> Response {
        let effects: Vec<String> = proposal.effects.iter().map(sentence).collect();
        let values = json!({
            "has_form": true,
            "headline": sentence(&proposal.question),
            "trouble": trouble,
            "effects": effects,
            "longest_reason": if self.button == Button::Hold { LONGEST_REASON } else { 0 },
            "shown": digest(proposal),
            "id": Uuid::new_v4().to_string(),
            "label": self.button.label(),
            "view": self.button.view(&self.cluster),
        });
        let frame = self.frame(proposal.question.plain());
        respond(status, &frame, VIEW.render(&values))
    }

    fn notice(&self, status: StatusCode, headline: &'static str, why: &Text) -> Response {
        let values = json!({
            "has_form": false,
            "headline": headline,
            "why": sentence(why),
            "view": self.button.view(&self.cluster),
        });
        let frame = self.frame(headline.to_owned());
        respond(status, &frame, VIEW.render(&values))
    }

    /// Without a menu, and so without the script: a question must not change while it is read.
    fn frame(&self, title: String) -> Frame {
        Frame {
            title,
            cluster: Some(self.cluster.to_string()),
            ..Frame::default()
        }
    }
}

fn digest(proposal: &Proposal) -> String {
    let texts = proposal.effects.iter().chain([&proposal.question]);
    let mut parts: Vec<String> = texts.map(Text::plain).collect();
    parts.push(proposal.state.clone());
    Digest::of_parts(parts.iter().map(String::as_bytes)).to_string()
}

fn is_reason(text: &str) -> bool {
    (1..=LONGEST_REASON).contains(&text.chars().count()) && !text.contains(char::is_control)
}
