import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Document } from '../src/data';
import { count, Line } from '../src/line';
import { ownInWords } from '../src/measures';
import { plain, Run } from '../src/model';
import { readOut, sections } from '../src/rows';
import { Story } from '../src/story';
import { number } from '../src/words';
import { instance, phase, recorded, signal, steps } from './run';

const read = (...changes: Parameters<typeof steps>) => Line.read(JSON.parse(`[${steps(...changes)}]`), 1000);
const story = (change?: Parameters<typeof recorded>[0]) => new Story(new Run(recorded(change)));

test('a value counts until the next one, and is unknown once stale', () => {
  const line = Line.read([0, 100, 1, 5000, 0, 0], 1000);
  assert.deepEqual(
    [-1, 0, 1.05, 1.2, 5.1, 6.2].map(time => line.at(time)),
    [NaN, 1, 1, NaN, 0, NaN],
  );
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

test('three sentences in order of time', () => {
  assert.deepEqual(
    story().best.map(one => plain(one.text)),
    [
      'Two instances in zone b went on answering, cut off as they were; the masters gave up on zone b after 3.5 s, until 1 s after the heal.',
      'After 4.5 s, copies answered in zones a and c: 8 instances where 6 were asked for.',
      '4 s after the heal, the surplus had ended and 6 answered again.',
    ],
  );
});

test('fewer instances are told in full: all that ended together, the fewest, and for how long', () => {
  const told = (...last: Parameters<typeof steps>) =>
    story(document => {
      document.series = [
        instance('1', 'a1', [-10, 1], [11.8, 0]),
        instance('2', 'c1', [-10, 1], [12, 0]),
        instance('3', 'c1', [-10, 1], [20, 0]),
        instance('4', 'a1', [5, 1], [30, 0]),
        ...[1, 2, 3].map(i => instance(`new ${i}`, 'm1', [35, 1], ...last)),
      ];
    }).best.map(one => plain(one.text))[0];
  const two = 'After 12 s, two instances on a1 and c1 ended, which the cut did not hit: fewer than 3 answered in zones a and c';
  assert.equal(told(), `${two} for 23 s, 0 at the lowest.`);
  assert.equal(told([50, 0]), `${two} for 33 s in all, 0 at the lowest, and still at the end.`);
});

test('who is not given up is not called a member for that', () => {
  const [members] = sections(new Run(recorded())).filter(one => one.hint.includes('a1 and c1'));
  assert.equal(`${members.title}: ${members.hint}`, 'Who was given up: a1 and c1: never');
});

const checkout = (node: string, ...changes: Parameters<typeof steps>) => signal('checkout.ok', { node }, ...changes);

// Ten a second, until then and from then on.
const writes = (until: number, from: number) =>
  signal(
    'write.acknowledged',
    { node: 'm1', system: 'etcd' },
    ...Array.from({ length: 70 }, (_, i): [number, number] => [i - 10, i * 10]).filter(
      ([at]) => at <= until || at >= from,
    ),
  );

test('how long writes paused, also if none came after it', () => {
  const told = (until: number, from: number) =>
    story(({ series }) => {
      series.splice(0, series.length, writes(until, from));
    })
      .sentences.map(one => plain(one.text))
      .join();
  assert.equal(told(60, 60), 'Writes went on in zones a and c, never more than 1 s apart.');
  assert.equal(told(5, 12), 'For 7 s no write was acknowledged in zones a and c, from 5 s on.');
  assert.equal(told(5, 70), 'For 25 s no write was acknowledged in zones a and c, from 5 s on.');
});

test('the time of a count is not taken for that of the last write', () => {
  const told = (last: number) =>
    story(({ series }) => {
      const counts = [-3, -2, -1, 0].map((before, i): [number, number] => [last + before, i * 10]);
      series.splice(0, series.length, writes(60, 60), signal('write.acknowledged', { node: 'b1' }, ...counts));
    })
      .sentences.map(one => plain(one.text))
      .join();
  assert.match(told(0.5), /stopped acknowledging at once, as far as a count each second tells/);
  assert.match(told(4.5), /acknowledged its last after 4.5 s, or up to a second earlier/);
});

test('a rate changes only in the seconds in which its counter did', () => {
  // Ten a second but from 0 to 10, counted a little more often than once a second.
  const { rate } = read([-2.498, 0], [-1.499, 10], [-0.5, 20], [0.5, 25], [10.5, 30], [11.5, 40]);
  assert.deepEqual(
    [-2, -1, 0, 1, 9, 10, 11].map(time => Math.round(rate.at(time))),
    [10, 10, 5, 0, 0, 5, 10],
  );
});

test('lost writes are always told', () => {
  const { best } = story(({ series }) =>
    series.push(writes(60, 60), signal('write.lost', { node: 'm1', system: 'etcd' }, [50, 3])),
  );
  assert.ok(best.some(one => plain(one.text).includes('3 were lost')));
});

test('a run that was copied while it went on has no end', () => {
  const reason = 'it was still running when this copy was made';
  const run = new Run(recorded(document => Object.assign(document.run, { verdict: 'running', reason })));
  assert.equal(run.verdict, 'unfinished');
});

test('nobody saw the end of a run whose record breaks off in the middle of its cut', () => {
  const broken = story(document => {
    document.run.verdict = 'interrupted';
    document.phases = [phase('baseline', -10, 0), phase('partition', 0, 30, [0, 4]), phase('recovery', 30, 60, null)];
  });
  // Nothing is told twice.
  assert.deepEqual(
    broken.best.map(one => plain(one.text)),
    ['Two instances in zone b went on answering, cut off as they were; the masters gave up on zone b after 3.5 s.'],
  );
});

test('where nothing happened, only what was seen is called good', () => {
  const told = (...series: Document['series']) => {
    const { best } = story(document => (document.series = series));
    return best.map(one => plain(one.text)).join(' ');
  };
  assert.equal(told(), 'Only the network was watched.');
  assert.equal(told(checkout('a1', [-10, 1])), 'Nothing was seen to go wrong.');
  assert.equal(told(signal('checkout.latency_ms', { node: 'a1' }, [-10, 3])), 'Nothing was seen to go wrong.');
  const anomaly = { code: 'check-silent', text: 'no data', from_mono_ns: 0, until_mono_ns: 0 };
  assert.deepEqual(story(document => ((document.series = []), document.report.anomalies.push(anomaly))).best, []);
});

test('a refutation is always told', () => {
  const { best } = story(({ verdicts, report }) => {
    verdicts[0].at_mono_ns = 112e9;
    report.expectations[0].verdict = 'refuted';
  });
  assert.ok(best.some(one => one.bad && plain(one.text).includes('“apps kept running in zone b” did not hold')));
});

test('an old leader is told to have led as long as that was seen', () => {
  const { best } = story(document => {
    document.series = document.series.filter(one => one.signal !== 'master.leads');
    document.series.push(
      signal('master.leads', { node: 'b1', system: 'swarm' }, [-10, 1], [12, null], [25, 0]),
      signal('master.leads', { node: 'm2', system: 'swarm' }, [-10, 0], [15, 1]),
    );
  });
  assert.match(best.map(one => plain(one.text)).join(' '), /m2 took over as leader after 15 s; b1, cut off, was seen to lead until 12 s/);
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
  assert.deepEqual(ownInWords(new Run(run)), [
    ['checkout.ok a1', 'after 2 s for 7 s', 'after 20 s for 5 s', ''],
    ['checkout.latency_ms a1', '', '', '1.5 to 20'],
  ]);
  assert.match(readOut(new Run(run), 5).join(), /not good: checkout.ok a1/);
  assert.match(readOut(new Run(run), 22).join(), /silent: checkout.ok a1/);
});

test('the cursor names what is not known', () => {
  const unseen = recorded(({ series }) => {
    for (const one of series) one.segments = one.segments.replace(/(-?\d+,\d+),\d+/g, '$1,null');
  });
  assert.equal(readOut(new Run(unseen), 5).join('; '), 'who leads swarm is not known; how many answer is not known');
});
