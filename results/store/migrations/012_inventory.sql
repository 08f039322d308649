-- A JSON object with the size of each part of the run when it ended; see inventory.h. Earlier runs have none.
ALTER TABLE runs ADD COLUMN inventory TEXT;
