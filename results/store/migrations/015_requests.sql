-- What the clients of a run's services saw. See results/records/requests.h.
CREATE TABLE requests (
  run INTEGER NOT NULL REFERENCES runs (id) ON DELETE CASCADE,
  from_mono_ns INTEGER NOT NULL,
  service TEXT NOT NULL,
  node TEXT NOT NULL,
  kept INTEGER NOT NULL,
  ok INTEGER NOT NULL,
  wrong INTEGER NOT NULL,
  timed_out INTEGER NOT NULL,
  errors INTEGER NOT NULL,
  unknown INTEGER NOT NULL,
  latencies TEXT NOT NULL,
  PRIMARY KEY (run, from_mono_ns, service, node, kept)
) STRICT, WITHOUT ROWID;

CREATE TABLE failed_requests (
  run INTEGER NOT NULL REFERENCES runs (id) ON DELETE CASCADE,
  position INTEGER NOT NULL,
  service TEXT NOT NULL,
  node TEXT NOT NULL,
  kept INTEGER NOT NULL,
  at_mono_ns INTEGER NOT NULL,
  cause TEXT NOT NULL,
  status INTEGER NOT NULL,
  peer TEXT NOT NULL,
  detail TEXT NOT NULL,
  PRIMARY KEY (run, position)
) STRICT;
