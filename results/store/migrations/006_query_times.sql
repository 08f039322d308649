-- How long the query took whose answer arrived at last_ns, so that the judge can tell whether it began before a
-- phase. Earlier runs did not record it: their answers count from their arrival.
ALTER TABLE segments ADD COLUMN took_ns INTEGER NOT NULL DEFAULT 0;
