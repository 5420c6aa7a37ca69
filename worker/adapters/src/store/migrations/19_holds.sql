-- What a person said last about holding a cluster's branch. A release keeps the row, so that an older hold loses to it.
CREATE TABLE branch_hold (
    cluster TEXT NOT NULL PRIMARY KEY,
    at      INTEGER NOT NULL,                -- milliseconds since 1970
    hold    TEXT NOT NULL,                   -- JSON; `null` once released
    told    INTEGER NOT NULL
) STRICT;
