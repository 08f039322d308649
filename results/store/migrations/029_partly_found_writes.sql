-- See ServiceWrite in results/records/requests.h. Until now, such a write was undecided, and only its detail said why.
ALTER TABLE service_writes ADD COLUMN is_partly_found INTEGER NOT NULL DEFAULT 0;
UPDATE service_writes SET is_partly_found = 1, copies = 1, detail = ''
  WHERE copies IS NULL AND detail LIKE 'only one of two reads found them%';
