import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Run } from '../src/model';
import { pictures, points } from '../src/proof';
import { proofOf, recorded } from './run';

test('each reachability matrix covers its own stages', () => {
  const titles = (...during: [string, boolean][]) => {
    const run = recorded(document => {
      const [before, cutOff] = [document.paths[0], document.paths[3]];
      document.paths = [
        before,
        ...during.map(([phase, isCut]) => ({ ...(isCut ? cutOff : before), stage: `during:${phase}` })),
        { ...before, stage: 'after' },
      ];
    });
    return pictures(new Run(run))
      .map(picture => picture.title)
      .join('; ');
  };
  assert.equal(titles(['a', true]), 'Before; During the partition; After');
  assert.equal(titles(['a', false]), 'Before; During the partition; After'); // of a port that no probe uses
  assert.equal(titles(['a', true], ['b', true]), 'Before; During the partition; After');
  assert.equal(
    titles(['a 1 of 2', false], ['a 2 of 2', true], ['b', true]),
    'Before; During “a”, part 1 of 2; During “a”, part 2 of 2 and “b”; After',
  );
});

test('the marks are those of the report model, the worst first', () => {
  const findings = [{ code: 'slow-stop', text: 'it took 25s' }];
  const run = recorded(({ report }) => {
    report.proofs.push(proofOf(0, 30, { name: 'stop', status: 'unproven', findings }));
    Object.assign(report, { injected: 'Counted.', cleanup: 'Not known.', restored: null });
  });
  assert.deepEqual(points(new Run(run)), [
    { style: 'no', what: 'Not proven: stop', detail: 'it took 25s [slow-stop]. Counted.' },
    { style: 'ok', what: "Proven: partition in phase 'partition'", detail: '' },
    { style: 'open', what: 'Not known.', detail: '' },
  ]);
});
