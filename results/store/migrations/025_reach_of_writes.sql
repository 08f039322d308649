-- See WriteReach in results/records/requests.h.
ALTER TABLE service_writes ADD COLUMN reach TEXT;
UPDATE service_writes SET reach = 'missed' WHERE missed_mono_ns IS NOT NULL;
ALTER TABLE service_writes DROP COLUMN missed_mono_ns;
