-- Facts that were only part of a sentence get columns. This is the last place that reads those sentences.
-- No run's and no expectation's verdict changes.
ALTER TABLE runs ADD COLUMN session TEXT NOT NULL DEFAULT '';
ALTER TABLE runs ADD COLUMN end_cause TEXT;
UPDATE runs SET session = coalesce((
  SELECT substr(text, 20, instr(text, ';') - 20) FROM events
  WHERE run = runs.id AND kind = 'fault' AND text GLOB 'all nodes armed by *;*'), '');
UPDATE runs SET end_cause = CASE
    WHEN reason GLOB '*the limit abort_if*' THEN 'abort-limit'
    WHEN reason GLOB '*the guard ''*' THEN 'guard-broken'
    ELSE 'stopped' END
  WHERE verdict = 'aborted';
-- An invalid run that ended early has the error as a violation, and not again as a finding.
UPDATE runs SET end_cause = CASE
    WHEN reason GLOB 'the cluster was not in its steady state*' OR reason GLOB 'the guard *' THEN 'not-steady'
    WHEN reason GLOB 'the agent of *' THEN 'agent-lost'
    ELSE 'run-error' END
  WHERE verdict = 'invalid' AND EXISTS (
    SELECT 1 FROM events AS ended WHERE run = runs.id AND kind = 'violation' AND NOT EXISTS (
      SELECT 1 FROM events WHERE run = runs.id AND kind = 'invalid' AND text = ended.text));

ALTER TABLE events ADD COLUMN detail TEXT NOT NULL DEFAULT '';
ALTER TABLE events ADD COLUMN code TEXT;
ALTER TABLE events ADD COLUMN phase TEXT NOT NULL DEFAULT '';
ALTER TABLE events ADD COLUMN fault INTEGER;
UPDATE events SET detail = substr(text, instr(text, ' (sha256 ') + 2, 71),
                  text = substr(text, 1, instr(text, ' (sha256 ') - 1) || substr(text, instr(text, ' (sha256 ') + 74)
  WHERE kind = 'judged' AND substr(text, instr(text, ' (sha256 ') + 73, 2) = '):';
-- Each code has the effect that the event's kind had.
WITH known (effect, pattern, name) AS (VALUES
  ('invalid', '*probes that were sent inside*', 'probe-leak'),
  ('invalid', '*, which is cut', 'probe-leak'),
  ('invalid', '*, which should pass;*', 'path-broken'),
  ('invalid', '* are within tolerance', 'impairment-out-of-tolerance'),
  ('invalid', '*its lease had lapsed', 'gate-leak'),
  ('invalid', 'the fault did not bite*', 'nothing-dropped'),
  ('invalid', '* too late', 'step-late'),
  ('invalid', '* is not as it was before*', 'not-restored'),
  ('invalid', 'may still be stopped*', 'not-restored'),
  ('invalid', '* could not be told to heal*', 'heal-failed'),
  ('invalid', '* could not be disarmed*', 'heal-failed'),
  ('unproven', '*so nothing proves it*', 'fault-not-hit'),
  ('unproven', '*may have gone on serving*', 'slow-stop'),
  ('unproven', '*add it to the file, or exempt its address', 'unlisted-member'),
  ('unproven', '*that no gate can read*', 'unreadable-packets'),
  ('unproven', 'no gate is on the cards*', 'interface-without-gate'),
  ('inconclusive', '*nothing was sent on*', 'path-not-probed'),
  ('inconclusive', '* was not measured: *', 'path-not-probed'),
  ('inconclusive', '*samples are too few*', 'too-few-samples'),
  ('inconclusive', '*the throughput of*', 'throughput-not-measured'),
  ('inconclusive', '*observations were lost*', 'observations-lost'))
UPDATE events SET kind = 'finding', code = coalesce(
    (SELECT name FROM known WHERE effect = events.kind AND events.text GLOB pattern),
    CASE kind WHEN 'invalid' THEN 'run-error' ELSE 'other-' || kind END)
  WHERE kind IN ('invalid', 'unproven', 'inconclusive');

ALTER TABLE verdicts ADD COLUMN rules INTEGER NOT NULL DEFAULT 1;
ALTER TABLE verdicts ADD COLUMN code TEXT NOT NULL DEFAULT '';
ALTER TABLE verdicts ADD COLUMN operator TEXT NOT NULL DEFAULT '';
ALTER TABLE verdicts ADD COLUMN condition TEXT NOT NULL DEFAULT '';
ALTER TABLE verdicts ADD COLUMN through TEXT NOT NULL DEFAULT '';
ALTER TABLE verdicts ADD COLUMN violations INTEGER NOT NULL DEFAULT 0;
ALTER TABLE verdicts ADD COLUMN violated_seconds REAL;
ALTER TABLE verdicts ADD COLUMN among TEXT NOT NULL DEFAULT '[]';
ALTER TABLE verdicts ADD COLUMN held_in TEXT NOT NULL DEFAULT '[]';
ALTER TABLE verdicts ADD COLUMN failed_in TEXT NOT NULL DEFAULT '';
ALTER TABLE verdicts ADD COLUMN deviation TEXT NOT NULL DEFAULT '';
ALTER TABLE verdicts ADD COLUMN deciding_series TEXT NOT NULL DEFAULT '';
-- "the first of a, b without: STATEMENT", and "held in a; did not hold in b: WHY".
UPDATE verdicts SET condition = predicted;
UPDATE verdicts SET
    among = '[' || replace(json_quote(substr(predicted, 14, instr(predicted, ' without: ') - 14)), ', ', '","') || ']',
    condition = substr(predicted, instr(predicted, ' without: ') + 10),
    held_in = coalesce((
      SELECT '[' || replace(json_quote(nullif(group_concat(substr(value, 9), ', '), '')), ', ', '","') || ']'
      FROM json_each('[' || replace(json_quote(evidence), '; ', '","') || ']')
      WHERE value GLOB 'held in *' HAVING count(*) > 0), '[]'),
    failed_in = coalesce((
      SELECT substr(value, 17, instr(value, ': ') - 17)
      FROM json_each('[' || replace(json_quote(evidence), '; ', '","') || ']')
      WHERE value GLOB 'did not hold in *: *'), '')
  WHERE predicted GLOB 'the first of * without: *';
UPDATE verdicts SET operator = CASE WHEN condition GLOB 'always *' THEN 'always'
                                    WHEN condition GLOB 'never *' THEN 'never' ELSE 'eventually' END;
UPDATE verdicts SET condition = CASE operator
  WHEN 'eventually' THEN substr(condition, 1, instr(condition || ' within ', ' within ') - 1)
  ELSE substr(condition, length(operator) + 2) END;
UPDATE verdicts SET violations = max(1, CAST(substr(evidence, instr(evidence, ', but for ') + 10) AS INTEGER))
  WHERE verdict = 'confirmed' AND instr(evidence, ', but for ') > 0;
UPDATE verdicts SET code = CASE
  WHEN verdict = 'confirmed' THEN 'held'
  WHEN verdict = 'found' THEN 'searched'
  WHEN verdict <> 'inconclusive' THEN CASE WHEN operator <> 'eventually' THEN 'violated'
                                           WHEN measured IS NULL THEN 'never-held' ELSE 'late' END
  WHEN evidence GLOB '*the fault is not proven' THEN 'fault-unproven'
  WHEN evidence GLOB '*CPU*' THEN 'short-of-cpu'
  WHEN evidence GLOB '*uncertainty*' THEN 'clock-uncertainty'
  WHEN evidence GLOB '*never ran' THEN 'not-evaluated'
  ELSE 'no-data' END;

-- Earlier plans have no list of faults. Each process step becomes one, and so does each kind of packet treatment in
-- each phase in which it begins. The nodes that a partition hit are those of the zones that it cut.
UPDATE runs SET plan_json = json_set(plan_json, '$.faults', json((
  WITH part (kind, from_ns, until_ns, nodes, hit, impairment) AS (
    SELECT step.value ->> 'what', step.value ->> 'at_ns', step.value ->> 'undo_at_ns',
           step.value -> 'nodes', step.value -> 'nodes', NULL
    FROM json_each(runs.plan_json, '$.processes') AS step
    UNION ALL
    SELECT iif(segment.value ->> 'treatment' = 'impair', 'impair', 'partition'),
           segment.value ->> 'from_ns', segment.value ->> 'until_ns', runs.plan_json -> '$.blast.nodes_impaired',
           iif(segment.value ->> 'treatment' = 'impair', runs.plan_json -> '$.blast.nodes_impaired', (
             SELECT json_group_array(name) FROM nodes WHERE run = runs.id
               AND zone IN (SELECT value FROM json_each(runs.plan_json, '$.blast.zones_cut')))),
           segment.value ->> 'impairment'
    FROM json_each(runs.plan_json, '$.groups') AS one, json_each(one.value, '$.programme') AS entry,
         json_each(entry.value, '$.segments') AS segment),
  fault AS (
    SELECT kind, nodes, hit, min(from_ns) AS from_ns, max(until_ns) AS until_ns,
           json_group_array(DISTINCT impairment) AS impairments,
           (SELECT phase.value ->> 'name' FROM json_each(runs.plan_json, '$.phases') AS phase
            WHERE phase.value ->> 'until_ns' > part.from_ns) AS phase
    FROM part GROUP BY phase, kind, nodes ORDER BY from_ns)
  SELECT json_group_array(json_object(
    'kind', kind, 'phase', coalesce(phase, ''), 'index', 0, 'from_ns', from_ns, 'until_ns', until_ns,
    'packets', json(iif(kind IN ('partition', 'impair'), 'true', 'false')),
    'processes', json(iif(kind IN ('partition', 'impair'), 'false', 'true')),
    'nodes', json(coalesce(nodes, '[]')), 'hit', json(coalesce(hit, '[]')),
    'requests', json((
      SELECT json_group_array(word.value) FROM json_each('["delay","loss","duplicate","gray","corrupt","reorder","rate"]') AS word
      WHERE EXISTS (SELECT 1 FROM json_each(fault.impairments) AS used, json_each(runs.plan_json, '$.impairments') AS listed
                    WHERE listed.key = used.value AND ', ' || (listed.value ->> 'text') GLOB '*, ' || word.value || ' *')))))
  FROM fault)))
  WHERE json_valid(plan_json);
