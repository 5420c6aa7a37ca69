CREATE TABLE acceptance (
    cluster TEXT PRIMARY KEY,
    commit_id TEXT NOT NULL,
    entries TEXT NOT NULL
) STRICT;
