-- What a scheduler reported about its instances. See results/records/instances.h.
CREATE TABLE instances (
  run INTEGER NOT NULL REFERENCES runs (id) ON DELETE CASCADE,
  position INTEGER NOT NULL,
  name TEXT NOT NULL,
  scope TEXT NOT NULL,
  workload_kind TEXT NOT NULL,
  workload TEXT NOT NULL,
  apps TEXT NOT NULL,
  node TEXT NOT NULL,
  owner TEXT NOT NULL,
  addresses TEXT NOT NULL,
  services TEXT NOT NULL,
  was_ready INTEGER NOT NULL,
  is_new INTEGER NOT NULL,
  PRIMARY KEY (run, position)
) STRICT;

CREATE TABLE virtual_addresses (
  run INTEGER NOT NULL REFERENCES runs (id) ON DELETE CASCADE,
  position INTEGER NOT NULL,
  name TEXT NOT NULL,
  scope TEXT NOT NULL,
  address TEXT NOT NULL,
  PRIMARY KEY (run, position)
) STRICT;

CREATE TABLE instance_events (
  run INTEGER NOT NULL REFERENCES runs (id) ON DELETE CASCADE,
  position INTEGER NOT NULL,
  instance INTEGER NOT NULL,
  trouble TEXT NOT NULL,
  first_mono_ns INTEGER NOT NULL,
  last_mono_ns INTEGER NOT NULL,
  count INTEGER NOT NULL,
  reason TEXT NOT NULL,
  message TEXT NOT NULL,
  PRIMARY KEY (run, position)
) STRICT;
