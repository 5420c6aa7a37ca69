-- Times are in seconds since 1970, and sums are JSON.
CREATE TABLE slot (
    site TEXT NOT NULL,
    resolution INTEGER NOT NULL,
    start INTEGER NOT NULL,
    end INTEGER NOT NULL,
    -- The sum of the routes, which a chart reads without them.
    total TEXT NOT NULL,
    routes TEXT NOT NULL,
    UNIQUE (site, resolution, start)
) STRICT;
CREATE INDEX slot_by_age ON slot (resolution, start);

-- All that was ever counted, for the metrics.
CREATE TABLE total (site TEXT PRIMARY KEY, sums TEXT NOT NULL) STRICT;

CREATE TABLE edge (node TEXT PRIMARY KEY, counted_until INTEGER NOT NULL) STRICT;

-- One row, so that `status` finds the incidents without asking the worker.
CREATE TABLE watch (id INTEGER PRIMARY KEY CHECK (id = 1), at INTEGER NOT NULL, sites TEXT NOT NULL) STRICT;
