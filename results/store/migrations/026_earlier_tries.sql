-- A run is judged by its own evidence alone, so what it took from an earlier try is only a note.
UPDATE events SET kind = 'note', text = 'an earlier try of this step had confirmed ' || text
  WHERE kind = 'passed-earlier';
