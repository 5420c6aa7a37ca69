-- What has been announced, and what quiet hours and the limit hold back: one row. It changes in the
-- transaction that fills the outbox.
CREATE TABLE notification_state (
    id    INTEGER PRIMARY KEY CHECK (id = 1),
    state TEXT NOT NULL
) STRICT;

-- The outbox: a row for each target that has not accepted the notification yet.
CREATE TABLE notification (
    id      INTEGER PRIMARY KEY AUTOINCREMENT,
    target  TEXT NOT NULL,
    created INTEGER NOT NULL,
    body    TEXT NOT NULL
) STRICT;
CREATE INDEX notification_of ON notification (target, id);

-- Only grows. `result`: sent, failed (an attempt), dropped, held.
CREATE TABLE notification_count (
    target TEXT NOT NULL,
    result TEXT NOT NULL,
    count  INTEGER NOT NULL,
    PRIMARY KEY (target, result)
) STRICT;
