import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Violation } from '../src/data';
import { count, Line } from '../src/line';
import { ownSignalRows } from '../src/measures';
import { plain, Run } from '../src/model';
import { readOut } from '../src/cursor';
import { sections } from '../src/sections';
import { moments, summary } from '../src/story';
import { number } from '../src/words';
import { milestone, recorded, signal, steps } from './run';
import { violation } from './search';

const read = (...changes: Parameters<typeof steps>) => Line.read(JSON.parse(`[${steps(...changes)}]`), 1000);
const story = (change?: Parameters<typeof recorded>[0]) =>
  summary(new Run(recorded(change))).map(sentence => plain(sentence.text));

test('a value counts until the next one, and is unknown once stale', () => {
  const line = Line.read([0, 100, 1, 5000, 0, 0], 1000);
  assert.deepEqual(
    [-1, 0, 1.05, 1.2, 5.1, 6.2].map(time => line.at(time)),
    [NaN, 1, 1, NaN, 0, NaN],
  );
});

test('a rate ends with the attempts, but an outage before that remains', () => {
  const stopped = read([0, 1], [1, 2], [20, 30]).lastRise;
  assert.equal(read([0, 1], [1, 2], [20, 30]).rate.before(stopped).at(25), NaN);
  assert.equal(read([0, 1], [1, 2]).rate.before(stopped).at(15), 0);
});

test('several lines are counted together', () => {
  const lines = [read([0, 1], [10, 0]), read([5, 1], [20, null])];
  assert.deepEqual(
    [1, 6, 11, 21].map(time => count(lines, 'above').at(time)),
    [1, 2, 1, 0],
  );
  assert.deepEqual(
    [1, 6, 11, 21].map(time => count(lines, 'zero').at(time)),
    [0, 0, 1, 1],
  );
});

test('the milestones are worded and marked in order of time', () => {
  assert.deepEqual(story(), [
    'After 3.5 s, swarm marked zone b unreachable.',
    'After 4.5 s, two instances of web started answering on a1 and c1.',
    '1 s after the heal, swarm listed zone b as active.',
    '4 s after the heal, two instances of web stopped answering on b1 and b2.',
  ]);
  assert.deepEqual(moments(new Run(recorded())).map(moment => moment.at), [0, 3.5, 4.5, 30, 34]);
});

test('the page derives no event from the signals', () => {
  assert.deepEqual(
    story(document => (document.milestones = [])),
    [],
  );
  assert.deepEqual(
    story(document => Object.assign(document, { milestones: [], series: [] })),
    ['Only the network was observed.'],
  );
});

test('many elections leave room for other milestones', () => {
  const elections = ['m2', 'm3', 'm1', 'm2'].map((node, i) => milestone('elected', 'swarm', 40 + i, node));
  assert.equal(story(({ milestones }) => milestones.push(...elections)).filter(text => /leader/.test(text)).length, 2);
});

test('a node that is not marked unreachable is not called a member', () => {
  const [members] = sections(new Run(recorded())).filter(section => section.hint.includes('a1 and c1'));
  assert.equal(`${members.title}: ${members.hint}`, 'Marked unreachable: a1 and c1: never');
});

const checkout = (node: string, ...changes: Parameters<typeof steps>) => signal('checkout.ok', { node }, ...changes);

test('a rate changes only in the seconds in which its counter did', () => {
  // Ten a second but from 0 to 10, counted a little more often than once a second.
  const { rate } = read([-2.498, 0], [-1.499, 10], [-0.5, 20], [0.5, 25], [10.5, 30], [11.5, 40]);
  assert.deepEqual(
    [-2, -1, 0, 1, 9, 10, 11].map(time => Math.round(rate.at(time))),
    [10, 10, 5, 0, 0, 5, 10],
  );
});

test('a run that was copied while it went on has no end', () => {
  const reason = 'it was still running when this copy was made';
  const run = new Run(recorded(document => Object.assign(document.run, { verdict: 'running', reason })));
  assert.equal(run.verdict, 'unfinished');
});

test('a refutation is always described', () => {
  const sentences = story(({ verdicts, report }) => {
    verdicts[0].at_mono_ns = 112e9;
    report.expectations[0].verdict = 'refuted';
  });
  assert.ok(sentences.some(text => text.includes('“apps kept running in zone b” did not hold')));
});

test('a change that was found after a gap in the data has no exact time', () => {
  const deposed = { ...milestone('deposed', 'swarm', 25, 'b1'), follows_gap: true };
  assert.deepEqual(
    story(document => (document.milestones = [deposed])),
    ['After 25 s or earlier, b1 stopped leading swarm.'],
  );
});

test('overlapping bars are magnified as two leaders only if the invariant found two', () => {
  const rows = (...violations: Violation[]) => {
    const run = recorded(document => {
      document.report.violations = violations;
      document.series = [
        signal('master.leads', { node: 'b1', system: 'swarm' }, [-10, 1], [15.1, 0]),
        signal('master.leads', { node: 'm2', system: 'swarm' }, [-10, 0], [15, 1]),
      ];
    });
    return sections(new Run(run)).find(section => section.title === 'Leaders')!.rows.length;
  };
  assert.deepEqual([rows(), rows(violation({ code: 'two-leaders' }))], [1, 2]);
});

test('numbers of any size are short, and none is 0 that is not', () => {
  assert.deepEqual([1234567, 1e308, -5e20, 0.00001234, 0].map(number), [
    '1,234,567',
    '1e+308',
    '-5e+20',
    '0.0000123',
    '0',
  ]);
});

test('the table beside the timeline has the rows of the user’s own service', () => {
  const run = recorded(({ series }) => {
    series.push(checkout('a1', [-10, 1], [2, 0], [9, 1], [20, null], [25, 1]));
    series.push(signal('checkout.latency_ms', { node: 'a1' }, [-10, 1.5], [3, 20]));
  });
  assert.deepEqual(ownSignalRows(new Run(run)), [
    ['checkout.ok a1', 'after 2 s for 7 s', 'after 20 s for 5 s', ''],
    ['checkout.latency_ms a1', '', '', '1.5 to 20'],
  ]);
  assert.match(readOut(new Run(run), 5).join(), /unhealthy: checkout.ok a1/);
  assert.match(readOut(new Run(run), 22).join(), /no data: checkout.ok a1/);
});

test('the cursor names what is not known', () => {
  const unseen = recorded(({ series }) => {
    for (const recorded of series) recorded.segments = recorded.segments.replace(/(-?\d+,\d+),\d+/g, '$1,null');
  });
  assert.equal(readOut(new Run(unseen), 5).join('; '), 'swarm leader: unknown; answering instances: unknown');
});
