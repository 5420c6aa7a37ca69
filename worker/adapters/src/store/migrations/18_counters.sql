-- What this worker's own reports add up to. Unlike the history, these only grow.
CREATE TABLE roll_count (
    cluster TEXT NOT NULL,
    outcome TEXT NOT NULL,
    seconds INTEGER NOT NULL,                -- how long these rolls took, rounded up
    count   INTEGER NOT NULL,
    millis  INTEGER NOT NULL,                -- all of them together
    PRIMARY KEY (cluster, outcome, seconds)
) STRICT;

CREATE TABLE gate_failure_count (
    cluster   TEXT NOT NULL,
    node      TEXT NOT NULL,
    component TEXT NOT NULL,
    count     INTEGER NOT NULL,
    PRIMARY KEY (cluster, node, component)
) STRICT;
