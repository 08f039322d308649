-- Operations on registers, watches and locks. See agent/base/operation.h.
ALTER TABLE operations ADD COLUMN client TEXT NOT NULL DEFAULT 'writes';
ALTER TABLE operations ADD COLUMN session INTEGER NOT NULL DEFAULT 0;
ALTER TABLE operations ADD COLUMN revision INTEGER;
ALTER TABLE operations ADD COLUMN lease_ns INTEGER NOT NULL DEFAULT 0;
ALTER TABLE operations ADD COLUMN uncertainty_ns INTEGER NOT NULL DEFAULT 0;
