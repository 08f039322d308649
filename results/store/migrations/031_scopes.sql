-- See ScopeFacts in results/records/scope.h. Earlier runs keep the findings that they derived from such facts.
CREATE TABLE scopes (
  run INTEGER PRIMARY KEY REFERENCES runs(id) ON DELETE CASCADE,
  json TEXT NOT NULL
) STRICT;

UPDATE events SET kind = 'note', text = 'the services use the undeclared address ' || text WHERE kind = 'undeclared';
