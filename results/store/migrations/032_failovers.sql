-- The list of a run's FailoverRecords; see results/records/failover.h.
CREATE TABLE failovers (
  run INTEGER PRIMARY KEY REFERENCES runs(id) ON DELETE CASCADE,
  json TEXT NOT NULL
) STRICT;
