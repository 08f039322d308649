-- Whether a step heals a fault was only part of its name.
ALTER TABLE process_steps ADD COLUMN heals INTEGER NOT NULL DEFAULT 0;
UPDATE process_steps SET heals = step IN ('start', 'resume') OR step GLOB 'hook * undo';
