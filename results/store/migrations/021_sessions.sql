-- See RequestInterval in results/records/requests.h.
ALTER TABLE requests ADD COLUMN ok_by_session TEXT NOT NULL DEFAULT '[]';
ALTER TABLE requests ADD COLUMN failed_by_session TEXT NOT NULL DEFAULT '[]';
ALTER TABLE requests ADD COLUMN hanging_ns INTEGER NOT NULL DEFAULT 0;

UPDATE failed_requests SET cause = 'timeout', detail = 'the peer acknowledged nothing' WHERE cause = 'dead-peer';
UPDATE verdicts SET code = 'phase-too-short' WHERE code IN ('still-failing', 'too-few-requests');
