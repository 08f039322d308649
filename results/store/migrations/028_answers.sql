-- See SurviveAnswer in results/answer/survive_answer.h. Each run has the whole answer, so that it can be copied alone.
CREATE TABLE answers (
  run INTEGER PRIMARY KEY REFERENCES runs(id) ON DELETE CASCADE,
  json TEXT NOT NULL
) STRICT;
