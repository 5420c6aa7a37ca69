//! How a sentence names a route. Only the owner reads the path: any of its segments can be one
//! visitor's name or token, even the first, and even if many visitors request it.

use windlass_engine::traffic::{RequestRoute, RouteScope};
use windlass_model::reason::UnnamedRoute;

use crate::report::message::Text;

/// "requests for POST /orders/* of shop". `worst` stands for a scope that is the whole site.
pub(super) fn requests_for(scope: &RouteScope, worst: &RequestRoute, site: &str) -> Text {
    let introduction = UnnamedRoute::INTRODUCTION;
    let (route, others) = match scope.route() {
        Some(route) => (route, ""),
        None if worst.is_other() => return format!("{introduction}{site}").into(),
        None => (worst, " and other routes"),
    };
    let method = route.as_str().split(' ').next().unwrap_or_default();
    let unnamed = UnnamedRoute { method }.to_string();
    let route = Text::private(Text::default().name(route.as_str()), unnamed);
    let text = Text::from(introduction).join(route);
    text.words(format!("{others} of {site}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::public::{Public as _, public_reason};

    #[test]
    fn a_sentence_and_its_stored_form_withhold_the_same_path() {
        let (route, other) = (RequestRoute::new("GET", "/jane/*"), RequestRoute::other());
        for (scope, worst, public) in [
            (
                RouteScope::Route(route.clone()),
                &route,
                "one GET route of shop",
            ),
            (
                RouteScope::Family(route.clone()),
                &route,
                "one GET route of shop",
            ),
            (
                RouteScope::Site,
                &route,
                "one GET route and other routes of shop",
            ),
            (RouteScope::Site, &other, "shop"),
        ] {
            let text = requests_for(&scope, worst, "shop");
            assert_eq!(text.plain().contains("GET /jane/*"), !worst.is_other());
            assert_eq!(text.public().plain(), format!("requests for {public}"));
            assert_eq!(public_reason(&text.plain()), text.public().plain());
        }
    }
}
