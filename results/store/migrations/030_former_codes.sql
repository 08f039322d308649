-- The codes of findings that version 0.4 merged, each with the code that has replaced it. Both have the same effect.
CREATE TEMP TABLE former_codes (former TEXT PRIMARY KEY, present TEXT);
INSERT INTO former_codes VALUES
  ('probe-leak', 'partition-leak'), ('nothing-dropped', 'partition-leak'), ('fresh-contact', 'partition-leak'),
  ('flap-never-opened', 'path-broken'), ('path-not-probed', 'path-not-measured'),
  ('too-few-samples', 'path-not-measured'), ('throughput-not-measured', 'path-not-measured'),
  ('counters-missing', 'gate-failed'), ('gate-leak', 'gate-failed'), ('fault-mistimed', 'gate-failed'),
  ('packets-not-delayed', 'gate-failed'), ('queue-overflow', 'gate-failed'),
  ('unlisted-member', 'traffic-not-covered'), ('undeclared-relay', 'traffic-not-covered'),
  ('ambiguous-address', 'traffic-not-covered'), ('interface-without-gate', 'traffic-not-covered'),
  ('multicast-not-filtered', 'traffic-not-covered'), ('unreadable-packets', 'traffic-not-readable'),
  ('tunnel-not-impaired', 'traffic-not-readable'), ('shared-address-not-impaired', 'traffic-not-readable'),
  ('undeclared-address', 'traffic-left-out'), ('exempt-contact', 'traffic-left-out'),
  ('externals-not-separated', 'traffic-left-out'), ('undeclared-target', 'path-around-fault'),
  ('gateway-not-lost', 'path-around-fault'), ('step-late', 'step-not-confirmed'),
  ('steps-not-reported', 'step-not-confirmed'), ('slow-stop', 'no-process-witness'),
  ('unit-not-enabled', 'milder-than-power-loss'), ('unsynced-writes-kept', 'milder-than-power-loss'),
  ('quorum-not-seen', 'not-ready'), ('service-not-ready', 'not-ready'), ('system-not-ready', 'not-ready'),
  ('check-never-healthy', 'not-ready'), ('agent-violation', 'node-disturbed'), ('clock-jump', 'node-disturbed'),
  ('guard-broken', 'abort-limit'), ('pod-never-lost', 'service-around-fault');
UPDATE events SET code = present FROM former_codes WHERE code = former;
UPDATE runs SET end_cause = present FROM former_codes WHERE end_cause = former;
DROP TABLE former_codes;

-- Version 0.3 stored a whole sentence.
UPDATE events SET text = substr(text, length('never lost: ') + 1) WHERE code = 'never-lost' AND text GLOB 'never lost: *';
