//! Reads the records of a zone file. An unreadable record gets a note. Anything that could change
//! the meaning of later lines is an error.

use std::fmt;

use windlass_model::model::RecordType;
use windlass_model::model::names::{DomainName, is_under};
use windlass_model::model::rdata::soa::seconds;

use super::generate;
use super::lexer::{ZoneEntry, ZoneLexer};
use super::values::{absolute, canonical, name_fields, strings};
use crate::notes::ImportNote;
use crate::sources::{ImportError, ImportSources, InputFile, InputLine, MAX_INPUT_BYTES};

/// Of one zone, without its signatures.
const MAX_RECORDS: usize = 20_000;
const MAX_INCLUDE_DEPTH: usize = 8;
pub(super) const DEFAULT_TTL: u32 = 3600;
const SIGNED: &str = "DNSSEC keys and signatures are not carried over, so the zone is unsigned. Before you serve it, \
    add its keys or remove its DS record; otherwise validating resolvers reject it: `windlass help dnssec`";

pub(super) struct ZoneFileRecord {
    pub(super) at: InputLine,
    /// Absolute.
    pub(super) owner: String,
    pub(super) ttl: u32,
    pub(super) kind: RecordType,
    pub(super) value: String,
    pub(super) comment: String,
    pub(super) comments_above: Vec<String>,
    /// A target that was written with dots but without the final one, as it was read.
    pub(super) dotted_target: Option<String>,
}

impl fmt::Display for ZoneFileRecord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} {} {} {}",
            self.owner, self.ttl, self.kind, self.value
        )
    }
}

/// What an included file does not change for the file that includes it.
#[derive(Clone)]
struct Scope {
    origin: String,
    owner: Result<String, String>,
    depth: usize,
}

struct Reader<'a> {
    sources: &'a mut ImportSources,
    main: &'a str,
    apex: String,
    default_ttl: Option<u32>,
    last_ttl: Option<u32>,
    count: usize,
    generated_bytes: usize,
    records: Vec<ZoneFileRecord>,
    notes: Vec<ImportNote>,
}

pub(super) fn read(
    sources: &mut ImportSources,
    file: &InputFile,
    zone: &DomainName,
) -> Result<(Vec<ZoneFileRecord>, Vec<ImportNote>), ImportError> {
    let apex = format!("{zone}.");
    let scope = Scope {
        origin: apex.clone(),
        owner: Ok(apex.clone()),
        depth: 0,
    };
    let mut reader = Reader {
        sources,
        main: &file.name,
        apex,
        default_ttl: None,
        last_ttl: None,
        count: 0,
        generated_bytes: 0,
        records: Vec::new(),
        notes: Vec::new(),
    };
    reader.file(file, scope)?;
    Ok((reader.records, reader.notes))
}

impl Reader<'_> {
    fn file(&mut self, file: &InputFile, mut scope: Scope) -> Result<(), ImportError> {
        let mut lexer = ZoneLexer::new(file);
        while let Some(entry) = lexer.entry()? {
            if entry.words[0].starts_with('$') {
                self.directive(&entry, &mut scope)?;
            } else {
                self.entry(&entry, &mut scope)?;
            }
        }
        Ok(())
    }

    fn directive(&mut self, entry: &ZoneEntry, scope: &mut Scope) -> Result<(), ImportError> {
        let at = &entry.at;
        match (
            entry.words[0].to_ascii_uppercase().as_str(),
            &entry.words[1..],
        ) {
            ("$TTL", [ttl]) => {
                self.default_ttl =
                    Some(seconds(ttl).ok_or_else(|| at.error("the TTL is not a duration"))?);
            }
            ("$ORIGIN", [name]) if self.count == 0 && self.is_bare_apex(name) => {
                scope.origin.clone_from(&self.apex)
            }
            ("$ORIGIN", [name]) => {
                scope.origin = absolute(name, &scope.origin).map_err(|why| at.error(why))?
            }
            ("$INCLUDE", [path, origin @ ..]) if origin.len() < 2 => {
                if scope.depth == MAX_INCLUDE_DEPTH {
                    return Err(at.error(format!(
                        "$INCLUDE loops, or is nested more than {MAX_INCLUDE_DEPTH} deep"
                    )));
                }
                let origin = absolute(origin.first().map_or("@", String::as_str), &scope.origin);
                let inner = Scope {
                    origin: origin.map_err(|why| at.error(why))?,
                    owner: scope.owner.clone(),
                    depth: scope.depth + 1,
                };
                let file = self.sources.read(path.trim_matches('"'), Some(self.main));
                self.file(&file.map_err(|error| at.error(error.0))?, inner)?;
            }
            ("$GENERATE", [range, template @ ..]) => {
                self.generate(at, range, template, scope.clone())?
            }
            _ => {
                return Err(at.error(
                    "expected `$TTL TIME`, `$ORIGIN NAME`, `$INCLUDE FILE [ORIGIN]` or `$GENERATE`",
                ));
            }
        }
        Ok(())
    }

    fn generate(
        &mut self,
        at: &InputLine,
        range: &str,
        template: &[String],
        mut scope: Scope,
    ) -> Result<(), ImportError> {
        let invalid = || {
            at.error("expected `$GENERATE START-STOP[/STEP] OWNER TYPE VALUE`, with `$` or `${OFFSET,WIDTH,BASE}`")
        };
        let numbers = generate::range(range).ok_or_else(invalid)?;
        if numbers.len() > MAX_RECORDS {
            return Err(too_large(at));
        }
        for number in numbers {
            let words = generate::record(template, number).ok_or_else(invalid)?;
            self.generated_bytes += words.iter().map(String::len).sum::<usize>();
            let entry = ZoneEntry {
                at: at.clone(),
                is_indented: false,
                words,
                comment: String::new(),
                comments_above: Vec::new(),
            };
            self.entry(&entry, &mut scope)?;
        }
        Ok(())
    }

    /// Exports often omit the final dot in the first `$ORIGIN` and in the owner of the SOA record.
    fn is_bare_apex(&self, word: &str) -> bool {
        word.eq_ignore_ascii_case(self.apex.trim_end_matches('.'))
    }

    fn entry(&mut self, entry: &ZoneEntry, scope: &mut Scope) -> Result<(), ImportError> {
        let mut words = entry.words.as_slice();
        if !entry.is_indented {
            scope.owner = absolute(&words[0], &scope.origin);
            words = &words[1..];
        }
        let mut ttl = None;
        while let [word, rest @ ..] = words {
            // Windows DNS Server writes `[AGE:n]` into dynamic records.
            let is_class = ["IN", "CLASS1"]
                .iter()
                .any(|class| word.eq_ignore_ascii_case(class));
            match seconds(word) {
                Some(written) if ttl.is_none() => ttl = Some(written),
                _ if is_class || word.starts_with("[AGE:") => {}
                _ => break,
            }
            words = rest;
        }
        self.last_ttl = ttl.or(self.last_ttl);
        let is_type = |word: &String| word.parse::<RecordType>().is_ok();
        if entry.is_indented
            && !words.first().is_some_and(is_type)
            && words.iter().take(4).any(is_type)
        {
            return Err(entry
                .at
                .error("expected a record type; a name must begin in the first column"));
        }
        match self.record(entry, words, ttl, scope) {
            Ok(record) if is_dnssec(record.kind, record.owner == self.apex) => {
                self.notes.push(entry.at.not_imported(SIGNED));
            }
            Ok(record) => {
                self.count += 1;
                self.records.push(record);
            }
            Err(why) => {
                self.count += 1;
                self.notes.push(entry.at.not_imported(why));
            }
        }
        if self.count > MAX_RECORDS || self.generated_bytes > MAX_INPUT_BYTES {
            return Err(too_large(&entry.at));
        }
        Ok(())
    }

    fn record(
        &mut self,
        entry: &ZoneEntry,
        words: &[String],
        ttl: Option<u32>,
        scope: &mut Scope,
    ) -> Result<ZoneFileRecord, String> {
        let (kind, words) = words.split_first().ok_or("the line has no record type")?;
        let kind: RecordType = match kind.to_ascii_uppercase().as_str() {
            "CH" | "HS" => return Err("only the class IN is served".to_owned()),
            // As cli53 exports an alias of Route 53.
            "AWS" => "ALIAS".parse()?,
            _ => kind.parse()?,
        };
        if kind == RecordType::Soa && self.is_bare_apex(&entry.words[0]) {
            scope.owner = Ok(self.apex.clone());
        }
        let owner = scope.owner.clone()?;
        let value = canonical(kind, words, &scope.origin)?;
        if kind == RecordType::Soa && self.default_ttl.or(self.last_ttl).is_none() {
            self.default_ttl = words.last().and_then(|minimum| seconds(minimum));
        }
        let ttl = ttl.or(self.default_ttl).or(self.last_ttl);
        let mut review = |reason: &str| self.notes.push(entry.at.review(reason));
        if ttl.is_none() {
            review("the file states no TTL, so the record gets one hour");
        }
        if is_under(&owner, &self.apex.repeat(2)) {
            review(&format!(
                "read as {owner} like BIND does: is a final dot missing?"
            ));
        }
        if matches!(kind.name(), "TXT" | "SPF") && words[0] != "\\#" {
            let is_unquoted = words.iter().any(|word| !word.starts_with('"'));
            if is_unquoted && (words.len() > 1 || !entry.comment.is_empty()) {
                review(
                    "unquoted text is read like BIND does: it ends at `;`, and clients join its words without spaces",
                );
            }
            if strings(words)?.iter().any(|string| string.len() > 255) {
                review("a string of more than 255 bytes was split; clients join the parts");
            }
        }
        let targets = words.get(name_fields(kind, words)).unwrap_or_default();
        let dotted = targets
            .iter()
            .find(|name| name.replace("\\.", "").contains('.') && !name.ends_with('.'));
        Ok(ZoneFileRecord {
            at: entry.at.clone(),
            owner,
            ttl: ttl.unwrap_or(DEFAULT_TTL),
            kind,
            value,
            comment: entry.comment.clone(),
            comments_above: entry.comments_above.clone(),
            dotted_target: dotted.and_then(|name| absolute(name, &scope.origin).ok()),
        })
    }
}

fn is_dnssec(kind: RecordType, is_apex: bool) -> bool {
    // BIND tracks the progress of signing in this type.
    const SIGNING_STATE: u16 = 65534;
    match kind.name() {
        "RRSIG" | "NSEC" | "NSEC3" | "NSEC3PARAM" => true,
        "DNSKEY" | "CDS" | "CDNSKEY" | "ZONEMD" => is_apex,
        _ => is_apex && kind.number() == SIGNING_STATE,
    }
}

fn too_large(at: &InputLine) -> ImportError {
    at.error(format!(
        "the zone exceeds the limit of {MAX_RECORDS} records and 1 MiB"
    ))
}
