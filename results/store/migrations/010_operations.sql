-- The history of a run: what the clients of its workloads did. Times are on the controller's monotonic clock.
CREATE TABLE operations (
  run INTEGER NOT NULL REFERENCES runs (id) ON DELETE CASCADE,
  system TEXT NOT NULL,
  node TEXT NOT NULL,
  sequence INTEGER NOT NULL,
  op TEXT NOT NULL,
  key TEXT NOT NULL,
  value TEXT,
  old TEXT,
  outcome TEXT NOT NULL CHECK (outcome IN ('ok', 'fail', 'unknown')),
  error TEXT NOT NULL,
  start_mono_ns INTEGER NOT NULL,
  end_mono_ns INTEGER,
  PRIMARY KEY (run, system, node, sequence)
) STRICT, WITHOUT ROWID;
