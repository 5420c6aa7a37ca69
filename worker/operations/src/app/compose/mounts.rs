//! The entries of a service's `volumes` that have a source, as they are written.

use windlass_model::yaml::Written;

use super::file::{ComposeFile, items, literal};

pub(crate) struct WrittenMount {
    pub(crate) service: String,
    /// A volume's key, or a path.
    pub(crate) source: String,
    pub(crate) target: String,
    item: Written,
    /// What follows the source in the short form.
    rest: String,
}

impl WrittenMount {
    pub(crate) fn all(compose: &ComposeFile) -> Vec<Self> {
        let mut all = Vec::new();
        for (service, keys) in compose.services() {
            let entries = items(&keys, "volumes").iter();
            all.extend(entries.filter_map(|item| Self::read(compose, &service, item)));
        }
        all
    }

    fn read(compose: &ComposeFile, service: &str, item: &Written) -> Option<Self> {
        let (source, rest) = if item.is_map() {
            (
                compose.field(item, "source")?,
                compose.field(item, "target")?,
            )
        } else {
            let text = compose.value(item)?;
            let (source, rest) = text.split_once(':')?;
            (source.to_owned(), rest.to_owned())
        };
        Some(Self {
            service: service.to_owned(),
            source,
            target: rest.split(':').next()?.trim_end_matches('/').to_owned(),
            item: item.clone(),
            rest,
        })
    }

    pub(crate) fn is_named(&self) -> bool {
        !self.source.starts_with(['.', '/', '~'])
    }

    /// The change for `ComposeFile::replace` that mounts the source at this path instead.
    pub(crate) fn moved_to(&self, path: &str) -> (Written, String) {
        if let Some(target) = self.item.get("target") {
            return (target.clone(), literal(path));
        }
        let options = self.rest.find(':').map_or("", |at| &self.rest[at..]);
        let text = format!("{}:{path}{options}", self.source);
        (self.item.clone(), literal(&text))
    }

    /// The changes for `ComposeFile::replace` that mount this folder instead.
    pub(crate) fn changed_to(&self, folder: &str) -> Vec<(Written, String)> {
        if !self.item.is_map() {
            let text = literal(&format!("{folder}:{}", self.rest));
            return vec![(self.item.clone(), text)];
        }
        let keys = [("type", "bind".to_owned()), ("source", literal(folder))];
        keys.into_iter()
            .filter_map(|(key, text)| Some((self.item.get(key)?.clone(), text)))
            .collect()
    }
}
