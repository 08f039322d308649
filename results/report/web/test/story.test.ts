import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Document } from '../src/data';
import { count, Line } from '../src/line';
import { ownInWords } from '../src/measures';
import { plain, Run } from '../src/model';
import { score, tell } from '../src/predictions';
import { readOut, sections } from '../src/rows';
import { Story } from '../src/story';
import { number } from '../src/words';
import { cut, instance, phase, plan, recorded, signal, steps } from './run';

const read = (...changes: Parameters<typeof steps>) => Line.read(JSON.parse(`[${steps(...changes)}]`), 1000);
const story = (change?: Parameters<typeof recorded>[0]) => new Story(new Run(recorded(change)));
const findings = (change: Parameters<typeof recorded>[0]) =>
  story(change)
    .findings.map(one => plain(one.text))
    .join('\n');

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

test('what was as it should be is not worth a look', () => assert.deepEqual(story().findings, []));

test('healthy nodes that are given up are worth a look', () => {
  const text = findings(({ series }) =>
    series.push(signal('member.state', { node: 'm2', seen_by: 'm1', system: 'swarm' }, [-10, 1], [12, 0], [14, 1])),
  );
  assert.equal(
    text,
    'The masters gave up on healthy nodes: m2, which no fault hit then; first after 12 s, for up to 2 s.',
  );
});

test('a node that was cut off is healthy once it has been seen well again', () => {
  const back = (from: number, until: number) =>
    findings(({ series }) => {
      const own = series.find(one => one.signal === 'member.state' && one.labels.node === 'b1')!;
      // Nobody leads for a while after the heal; the new leader has not heard of all nodes yet.
      own.segments = steps([-10, 1], [3.5, 0], [32, null], [36, 0], [from, 1], [until, 0], [until + 1, 1]);
    });
  assert.equal(back(37, 40), '');
  assert.match(back(37, 50), /^The masters gave up on healthy nodes: b1, which no fault hit then; first 20 s after/);
});

test('moments in which nothing answered', () => {
  const text = findings(document => {
    document.series = document.series.filter(one => one.signal !== 'app.answers');
    document.series.push(instance('1', 'a1', [-10, 1], [12, 0], [15, 1]), instance('2', 'b1', [-10, 1]));
    document.run.variables.replicas = 2;
  });
  assert.match(text, /^Nothing answered in zones a and c, for up to 3 s; first after 12 s\.$/m);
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

test('what nobody saw any more is not missing', () => {
  const text = findings(document => {
    for (const one of document.series) one.segments = one.segments.split(',').slice(0, 3).join();
    document.series.push(instance('9', 'm1', [-10, 0]));
    for (const one of document.series.slice(-5))
      one.segments = `-10000,${one.signal === 'app.answers' ? 20000 : 60000},1`;
  });
  assert.equal(text, '');
});

test('two leaders, and how long at most', () => {
  const text = findings(document => {
    document.series = document.series.filter(one => one.signal !== 'master.leads');
    document.series.push(
      signal('master.leads', { node: 'm1', system: 'swarm' }, [-10, 1], [15.4, 0]),
      signal('master.leads', { node: 'm2', system: 'swarm' }, [-10, 0], [15, 1]),
    );
  });
  assert.equal(text, 'Two led at the same time: m1 and m2 of swarm after 15 s, for at most 0.5 s.');
});

const checkout = (node: string, ...changes: Parameters<typeof steps>) => signal('checkout.ok', { node }, ...changes);

test('any fault may explain that the user’s own service is not good', () => {
  const impaired = [cut(0, 30, { treatment: 'impair', impairment: 0 })];
  const groups = [
    ['m1', 'm2', 'm3', 'a1', 'c1'],
    ['b1', 'b2'],
  ];
  for (const asking of ['a1', 'b1'])
    for (const made of [recorded().plan, plan(groups, [[0, 1, impaired]])])
      for (const from of [2, 30.5]) {
        // An answer that takes a second tells of the fault after its end.
        const told = story(document => {
          document.plan = made;
          document.series.push(checkout(asking, [-10, 1], [from, 0], [35, 1]));
        });
        assert.deepEqual(told.findings, []);
        assert.doesNotMatch(told.watched.join(), /own service/);
      }
  assert.equal(
    findings(({ series }) => series.push(checkout('a1', [-10, 1], [-6, 0], [-3, 1]))),
    'Your own service was not good while no fault was in force: checkout.ok a1, first 6 s before the cut, for up to 3 s.',
  );
  // What was so before the cut is not its doing, however long it lasts.
  assert.match(
    findings(({ series }) => series.push(checkout('a1', [-10, 1], [-6, 0], [3, 1]))),
    /^Your own service was not good while no fault was in force: checkout.ok a1, first 6 s before the cut/,
  );
  assert.match(
    findings(({ series }) => series.push(checkout('b1', [-10, 1], [2, 0]))),
    /^Your own service was not good, and still not at the end: checkout.ok b1/,
  );
});

test('checks that were silent are named, with the reason if there is one', () => {
  const told = (change: (document: Document) => void) => {
    const { findings, watched } = story(change);
    assert.doesNotMatch(watched.join(), /own service/);
    return findings.map(one => plain(one.text)).join();
  };
  const silent = 'Nobody knows how your own service was while its checks were silent: ';
  const log = (node: string, text: string) => ({ at_mono_ns: 160e9, kind: 'silent', node, text });
  assert.equal(
    told(({ series }) => series.push(checkout('a1', [-10, 1], [5, null], [12, 1]))),
    `${silent}checkout.ok a1 for 7 s.`,
  );
  assert.equal(
    told(({ series, events }) => {
      series.push(checkout('a1', [-10, null]), checkout('b1', [-10, null]));
      series.push(signal('errors.ok', {}, [-10, null]));
      events.push(log('', 'errors: connection refused'), log('c1', 'orders: it has not answered')); // and has no series
    }),
    `${silent}checkout.ok a1 and checkout.ok b1 for the whole run; errors.ok for the whole run (connection refused); ` +
      'orders.ok c1 for the whole run (it has not answered).',
  );
});

test('nothing is said to have been well that nobody saw', () => {
  const { watched } = story(({ series }) => {
    series.push(checkout('a1', [-10, 1]));
    for (const one of series) one.segments = one.segments.replace(/(-?\d+,\d+),\d+/g, '$1,null');
  });
  assert.deepEqual(watched, []);
});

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

test('lost writes come first', () => {
  const { findings, best } = story(({ series }) =>
    series.push(writes(60, 60), signal('write.lost', { node: 'm1', system: 'etcd' }, [50, 3])),
  );
  assert.match(plain(findings[0].text), /^3 acknowledged writes were lost/);
  assert.ok(best.some(one => plain(one.text).includes('3 were lost')));
});

test('a run that was copied while it went on has no end', () => {
  const reason = 'it was still running when this copy was made';
  const run = new Run(recorded(document => Object.assign(document.run, { verdict: 'running', reason })));
  assert.equal(`${run.verdict}: ${score(run)}`, `unfinished: ${reason}`);
});

test('nobody saw the end of a run whose record breaks off in the middle of its cut', () => {
  const broken = story(document => {
    document.run.verdict = 'interrupted';
    document.phases = [phase('baseline', -10, 0), phase('partition', 0, 30, [0, 4]), phase('recovery', 30, 60, null)];
  });
  assert.match(story().watched.join(), /nothing missing at the end/);
  assert.doesNotMatch(broken.watched.join(), /at the end/);
  // And nothing is told twice.
  assert.deepEqual(
    broken.best.map(one => plain(one.text)),
    ['Two instances in zone b went on answering, cut off as they were; the masters gave up on zone b after 3.5 s.'],
  );
});

test('where nothing happened, only what was seen is called good', () => {
  const told = (...series: Document['series']) => {
    const { best, findings } = story(document => (document.series = series));
    return [...best, ...findings].map(one => plain(one.text)).join(' ');
  };
  assert.equal(told(), 'Only the network was watched.');
  assert.equal(told(checkout('a1', [-10, 1])), 'Nothing was seen to go wrong.');
  assert.equal(told(signal('checkout.latency_ms', { node: 'a1' }, [-10, 3])), 'Nothing was seen to go wrong.');
  assert.equal(
    told(checkout('a1', [-10, 1], [5, null])),
    'Nobody knows how your own service was while its checks were silent: checkout.ok a1 for 55 s.',
  );
});

test('a refutation is always told', () => {
  const { best } = story(({ verdicts }) => Object.assign(verdicts[0], { verdict: 'refuted', at_mono_ns: 112e9 }));
  assert.ok(best.some(one => one.bad && plain(one.text).includes('“apps kept running in zone b” did not hold')));
});

const verdicts = (...kinds: string[]) => {
  const run = recorded(document => {
    document.verdicts = kinds.map(verdict => ({ ...document.verdicts[0], verdict }));
  });
  return score(new Run(run));
};

test('only what was confirmed came true', () => {
  assert.equal(verdicts('confirmed'), 'the prediction came true');
  assert.equal(verdicts('refuted'), 'the prediction did not come true');
  assert.equal(verdicts('confirmed', 'found', 'confirmed'), 'all 2 predictions came true');
  assert.equal(
    verdicts('confirmed', 'known-deviation', 'confirmed'),
    '2 of 3 predictions came true; 1 did not come true, which is a known deviation',
  );
  assert.equal(verdicts('known-deviation'), 'the prediction did not come true, which is a known deviation');
  assert.equal(
    verdicts('refuted', 'inconclusive', 'confirmed'),
    '1 of 3 predictions did not come true; 1 of 3 predictions could not be decided',
  );
});

test('what was so when a later phase began came at any time before', () => {
  const run = new Run(recorded(document => document.phases.splice(2, 0, phase('settled', 20, 30))));
  const one = { ...run.document.verdicts[0], during: 'settled', verdict: 'confirmed', unit: 's', bound: 9 };
  assert.equal(tell(run, { ...one, measured: 0 }).said, 'within 20 s');
  assert.equal(tell(run, { ...one, measured: 2 }).said, 'after 22 s');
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

test('a known deviation is told as what it is', () => {
  const run = new Run(recorded());
  const one = { ...run.document.verdicts[0], verdict: 'known-deviation' };
  const always = { ...one, predicted: 'always max(master.leads) == 1', measured: 0, bound: 1, at_mono_ns: 105e9 };
  assert.deepEqual(tell(run, always), { said: '0, not 1', limit: 'after 5 s' });
  const late = { ...one, predicted: 'max(master.leads) == 1 within 9s', unit: 's', measured: null, bound: 9 };
  assert.match(tell(run, late).said, /^not in/);
});

test('stretches in which nobody led, served or took changes', () => {
  for (const [name, what] of [
    ['master.leads', 'nobody led'],
    ['coordinator.serves', 'nobody served clients'],
    ['scheduler.accepts', 'no change was accepted'],
  ]) {
    const text = findings(document => {
      document.series = document.series.filter(one => one.signal !== name);
      document.series.push(signal(name, { node: 'm1', system: 'etcd' }, [-10, 1], [1, 0], [8.5, 1]));
    });
    assert.equal(text, `Outside the cut ${what} (etcd) for 7.5 s, beginning after 1 s.`);
  }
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
  const run = recorded(({ series, events }) => {
    series.push(checkout('a1', [-10, 1], [2, 0], [9, 1], [20, null], [25, 1]));
    series.push(signal('checkout.latency_ms', { node: 'a1' }, [-10, 1.5], [3, 20]));
    events.push({ at_mono_ns: 160e9, kind: 'silent', node: '', text: 'orders: it has not answered' });
  });
  assert.deepEqual(ownInWords(new Run(run)), [
    ['checkout.ok a1', 'after 2 s for 7 s', 'after 20 s for 5 s', ''],
    ['checkout.latency_ms a1', '', '', '1.5 to 20'],
    ['orders.ok', 'not known', '10 s before the cut for 70 s', ''],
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

test('nobody between whom packets were impaired is called healthy', () => {
  const text = findings(document => {
    const impaired = [cut(0, 30, { treatment: 'impair', impairment: 0 })];
    document.plan = plan(
      [
        ['m1', 'm2', 'm3', 'a1', 'c1'],
        ['b1', 'b2'],
      ],
      [[0, 1, impaired]],
    );
    document.series.push(
      signal('member.state', { node: 'm2', seen_by: 'm1', system: 'swarm' }, [-10, 1], [12, 0], [14, 1]),
    );
  });
  assert.doesNotMatch(text, /healthy/);
});
