-- See FailedRequest and ServiceWrite in results/records/requests.h.
ALTER TABLE failed_requests ADD COLUMN step TEXT NOT NULL DEFAULT '';

CREATE TABLE service_writes (
  run INTEGER NOT NULL REFERENCES runs (id) ON DELETE CASCADE,
  service TEXT NOT NULL,
  unique_value TEXT NOT NULL,
  step TEXT NOT NULL,
  node TEXT NOT NULL,
  outcome TEXT NOT NULL,
  from_mono_ns INTEGER NOT NULL,
  until_mono_ns INTEGER NOT NULL,
  peer TEXT NOT NULL,
  must_be_read INTEGER NOT NULL,
  copies INTEGER,
  detail TEXT NOT NULL,
  repeats TEXT NOT NULL,
  PRIMARY KEY (run, service, unique_value, step)
) STRICT, WITHOUT ROWID;
