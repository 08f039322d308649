-- The setup of each run, and its hash. See results/records/setup.h.
ALTER TABLE runs ADD COLUMN setup_hash TEXT NOT NULL DEFAULT '';
CREATE TABLE setup (
  run INTEGER NOT NULL REFERENCES runs (id) ON DELETE CASCADE,
  kind TEXT NOT NULL,
  name TEXT NOT NULL,
  value TEXT NOT NULL,
  text TEXT NOT NULL,
  PRIMARY KEY (run, kind, name, value)
) STRICT;

-- The trials of a search had their hash in a label. It still tells their searches apart.
UPDATE runs SET setup_hash = coalesce((SELECT value FROM run_labels WHERE run = runs.id AND name = 'setup'), '')
  WHERE id IN (SELECT run FROM run_labels WHERE name = 'trial');
