-- The list of a run's MessageCuts; see results/records/cuts.h.
CREATE TABLE cuts (
  run INTEGER PRIMARY KEY REFERENCES runs(id) ON DELETE CASCADE,
  json TEXT NOT NULL
) STRICT;

-- The list of a run's SuiteRuns; see results/records/suite.h.
CREATE TABLE suite_runs (
  run INTEGER PRIMARY KEY REFERENCES runs(id) ON DELETE CASCADE,
  json TEXT NOT NULL
) STRICT;
