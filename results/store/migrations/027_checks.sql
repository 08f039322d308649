-- See Check in results/records/check.h. Until now, only the ID had the subject and the question: "shop.during-fault".
ALTER TABLE verdicts ADD COLUMN subject TEXT NOT NULL DEFAULT '';
ALTER TABLE verdicts ADD COLUMN question TEXT NOT NULL DEFAULT 'holds';
UPDATE verdicts
  SET question = asked.value, subject = substr(expectation, 1, length(expectation) - length(asked.value) - 1)
  FROM json_each('["during-fault", "after-heal", "writes", "restarted", "ready-during-fault", "ready-after-heal"]') AS asked
  WHERE operator IN ('service', 'workload') AND expectation GLOB '*.' || asked.value;
