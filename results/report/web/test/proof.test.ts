import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Document } from '../src/data';
import { Run } from '../src/model';
import { pictures, points } from '../src/proof';
import { cut, plan, recorded } from './run';

const groups = [['m1', 'm2', 'm3', 'a1'], ['b1', 'b2'], ['c1']];

test('each picture of who reached whom is of its own time', () => {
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
      .map(one => one.title)
      .join('; ');
  };
  assert.equal(titles(['a', true]), 'Before; During the cut; After');
  assert.equal(titles(['a', false]), 'Before; During the cut; After'); // of a port that no probe uses
  assert.equal(titles(['a', true], ['b', true]), 'Before; During the cut; After');
  assert.equal(
    titles(['a 1 of 2', false], ['a 2 of 2', true], ['b', true]),
    'Before; During “a”, part 1 of 2; During “a”, part 2 of 2 and “b”; After',
  );
});

test('a probe that crossed the border counts once', () => {
  const run = recorded(({ paths }) => Object.assign(paths[3], { received: 3, received_in_window: 3 }));
  assert.equal(points(new Run(run))[1].detail, '3 of 200 probes crossed the border');
});

test('counters of an interrupted run do not speak for all of its cut', () => {
  const told = (verdict: string) => points(new Run(recorded(({ run }) => Object.assign(run, { verdict }))))[0].detail;
  assert.match(told('passed'), /0 let through, .* for 30 s$/);
  assert.match(told('interrupted'), /0 let through, .* when they were last counted$/);
});

test('what is left on a node that nobody looked at is not known', () => {
  const told = (change: (document: Document) => void) => {
    const { good, what } = points(new Run(recorded(change))).at(-1)!;
    return `${good} ${what}`;
  };
  const unseen = ({ nodes }: Document) => Object.assign(nodes[4], { dumps_taken: false, dumps_equal: false });
  assert.equal(told(unseen), 'null Whether the network is as before is not known of b1');
  assert.equal(
    told(document => (unseen(document), (document.nodes[0].dumps_equal = false))),
    'false Not every node’s network is as before',
  );
  assert.equal(told(() => {}), 'true Every node’s network is as before');
});

test('an impairment is as asked only where it was measured', () => {
  const told = (text: string, ...measurements: [stage: string, quantity: string, within: string][]) => {
    const run = recorded(document => {
      document.plan = plan(groups, [[0, 1, [cut(0, 30, { treatment: 'impair', impairment: 0 })]]]);
      document.plan!.impairments = [{ text }];
      document.evidence = document.evidence.map(one => ({ ...one, treatment: 'impair', impaired_packets: 10 }));
      document.measurements = measurements.map(([stage, quantity, within]) => {
        return { stage, from: 'm1', to: 'b1', quantity, asked: 50, measured: 50, within };
      });
    });
    const { good, what, detail } = points(new Run(run))[0];
    return `${good} ${what}: ${detail.split('; ').slice(1).join('; ')}`;
  };
  assert.equal(
    told('delay 50ms, loss 1%, rate 8Mbit/s', ['before', 'delay_ms', 'yes'], ['after', 'loss', 'yes']),
    'null Not all of the impairment was measured: not measured during the fault: delay, loss and rate',
  );
  assert.match(told('gray 33%'), /^null .* not measured during the fault: gray$/);
  assert.match(told('delay 50ms', ['during:x', 'delay_ms', 'unknown']), /^null .* during the fault: delay$/);
  assert.equal(
    told('delay 50ms +-5ms normal', ['during:x', 'delay_ms', 'yes']),
    'true The network was as bad as asked for: 1 of 1 measurements within tolerance',
  );
  assert.match(told('delay 50ms', ['during:x', 'delay_ms', 'no']), /^false The network was not as asked for/);
});
