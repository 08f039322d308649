-- See RunResult in results/verdict/run_result.h. It is empty until the run is judged.
ALTER TABLE runs ADD COLUMN result_json TEXT NOT NULL DEFAULT '';
