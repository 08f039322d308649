import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Document, Segment } from '../src/data';
import { plain, Run } from '../src/model';
import { done, label } from '../src/done';
import { isWhole } from '../src/faults';
import { map } from '../src/map';
import { isProven } from '../src/proof';
import { moments } from '../src/story';
import { cut, phase, plan, proofOf, recorded } from './run';

const say = (made: ReturnType<typeof plan>) => {
  const run = recorded(document => {
    document.plan = made;
  });
  return done(new Run(run)).map(plain).join(' ');
};
const groups = [['m1', 'm2', 'm3', 'a1'], ['b1', 'b2'], ['c1']];

test('a zone that is cut from all others', () => {
  const both = [cut(0, 30)];
  assert.equal(
    say(
      plan(groups, [
        [0, 1, both],
        [1, 0, both],
        [2, 1, both],
        [1, 2, both],
      ]),
    ),
    'For 30 s, zone b (b1 and b2) was partitioned from zones a and c.',
  );
});

test('two zones that lose each other while a third reaches both', () => {
  assert.equal(
    say(
      plan(groups, [
        [0, 1, [cut(0, 30)]],
        [1, 0, [cut(0, 30)]],
      ]),
    ),
    'For 30 s, zone b (b1 and b2) was partitioned from zone a.',
  );
});

test('one direction only', () => {
  const segments = [cut(0, 30)];
  assert.equal(
    say(
      plan(groups, [
        [0, 1, segments],
        [2, 1, segments],
      ]),
    ),
    'For 30 s, nothing that zones a and c sent reached zone b (b1 and b2); the reverse direction was open.',
  );
});

test('a port only', () => {
  const port = [cut(0, 30, { scope: { protocol: 6, ports: [[5050, 5050]] } })];
  assert.match(
    say(
      plan(groups, [
        [0, 1, port],
        [1, 0, port],
      ]),
    ),
    /partitioned from zone a on TCP port 5050\.$/,
  );
});

test('a part of the packets only, or a part of the time, is not cut off', () => {
  assert.ok(isWhole(new Run(recorded()).faults[0]));
  const described = (more: Partial<Segment>) => {
    const made = recorded(document => {
      const part = [cut(0, 30, more)];
      document.plan = plan(groups, [
        [0, 1, part],
        [1, 0, part],
        [2, 1, part],
        [1, 2, part],
      ]);
    });
    const run = new Run(made);
    assert.equal(map(run), null);
    assert.ok(!isWhole(run.faults[0]));
    return plain(done(run)[0]);
  };
  assert.match(described({ scope: { network: 2 } }), /partitioned from zones a and c in network 2\.$/);
  assert.match(described({ scope: { protocol: 17, network: 1 } }), /a and c by UDP in network 1\.$/);
  assert.match(described({ scope: { ports: [[80, 90]], network: 1 } }), /a and c on ports 80 to 90 in network 1\.$/);
  assert.match(described({ period_ns: 2e9 }), /a and c, intermittently\.$/);
});

test('the steps of a ramp are one fault', () => {
  const ramp = [
    cut(0, 10, { treatment: 'impair', impairment: 0 }),
    cut(10, 30, { treatment: 'impair', impairment: 1 }),
  ];
  assert.equal(
    say(
      plan(groups, [
        [0, 1, ramp],
        [1, 0, ramp],
      ]),
    ),
    'For 30 s, packets between zone b (b1 and b2) and zone a were impaired: delay 50ms, in 2 steps to delay 100ms.',
  );
});

test('all sides apart, whether one is larger or not', () => {
  const described = (parts: string[][], fault: Segment) => {
    const pairs = [0, 1, 2].flatMap(a => [1, 2].map((b): [number, number, Segment[]] => [a, (a + b) % 3, [fault]]));
    const made = recorded(document => {
      document.plan = plan(parts, pairs);
      document.nodes = document.nodes.filter(node => parts.flat().includes(node.name));
      for (const evidence of document.evidence)
        Object.assign(evidence, { treatment: fault.treatment, impaired_packets: 9 });
    });
    const run = new Run(made);
    assert.deepEqual(run.faults[0].sides, parts);
    return `${plain(done(run)[0])} ${label(run, run.faults[0])}`;
  };
  const impaired = cut(0, 30, { treatment: 'impair', impairment: 0 });
  for (const parts of [groups, [['a1'], ['b1'], ['c1']]]) {
    assert.equal(
      described(parts, cut(0, 30)),
      'For 30 s, zones a, b and c were partitioned from each other. ' +
        'zones a, b and c partitioned',
    );
    assert.equal(
      described(parts, impaired),
      'For 30 s, packets between zones a, b and c were impaired: delay 50ms. ' +
        'zones a, b and c: delay 50ms',
    );
  }
  assert.match(
    described([['b1', 'c1'], ['m1', 'a1'], ['m2']], cut(0, 30)),
    /^For 30 s, zones b\+c, m1\+a1 and m2 were partitioned/,
  );
});

test('simultaneous partitions are described separately', () => {
  const both = [cut(0, 30)];
  assert.equal(
    say(
      plan(
        [['m1'], ['b1'], ['m2'], ['c1'], ['m3', 'a1', 'b2']],
        [
          [0, 1, both],
          [1, 0, both],
          [2, 3, both],
          [3, 2, both],
        ],
      ),
    ),
    'For 30 s, b1 was partitioned from m1. ' +
      'For 30 s, zone c (c1) was partitioned from m2.',
  );
});

test('a fault that ended early ends when its phase did', () => {
  const run = new Run(
    recorded(document => {
      document.phases[1].until_mono_ns! -= 18e9;
      document.phases[2].from_mono_ns! -= 18e9;
    }),
  );
  assert.equal(run.heal, 12);
});

test('what a run that ended early never came to is not reported', () => {
  const described = (segments: Segment[], phases: Document['phases']) => {
    const made = recorded(document => {
      Object.assign(document.run, { verdict: 'aborted', reason: 'stopped' });
      if (segments[0].from_ns > 0) document.report.proofs[0].status = 'not-injected';
      Object.assign(document, { phases: [phase('baseline', -10, 0), ...phases] });
      document.plan = plan(groups, [
        [0, 1, segments],
        [1, 0, segments],
      ]);
      document.plan!.impairments = [{ text: 'delay 5ms' }, { text: 'delay 50ms' }, { text: 'loss 1%' }];
    });
    const run = new Run(made);
    return { run, text: done(run).map(plain).join(' ') };
  };
  const early = phase('recovery', 45, 75, [5, 12]);
  const ramp = [0, 1, 2].map(i => cut(i * 15, i * 15 + 15, { treatment: 'impair', impairment: i }));
  const impaired = described(ramp, [
    phase('at-5', 0, 15, [0, 5]),
    phase('at-50', 15, 30, null),
    phase('lossy', 30, 45, null),
    early,
  ]);
  assert.match(impaired.text, /^For 5 s, packets between .* were impaired: delay 5ms\.$/);
  assert.deepEqual([impaired.run.heal, impaired.run.end], [5, 12]);
  // One partition through two phases, of which the second never began.
  const split = described([cut(0, 45)], [phase('split', 0, 30, [0, 5]), phase('settled', 30, 45, null), early]);
  assert.match(split.text, /^For 5 s, zone b /);
  assert.equal(split.run.heal, 5);
  const never = described([cut(10, 45)], [phase('split', 0, 45, [0, 5]), early]);
  assert.equal(never.text, 'No fault was injected: the run ended before the fault’s start.');
});

test('sentences name the fault that they count from, unless it is the first, or the last heal', () => {
  const run = new Run(
    recorded(document => {
      document.phases = [phase('baseline', -10, 0), phase('rolling', 0, 70), phase('recovery', 70, 90)];
      document.plan = plan(groups, [[0, 1, [cut(0, 20), cut(40, 70)]]]);
    }),
  );
  for (const [time, described] of [
    [-2, '2 s before the partition'],
    [3, 'after 3 s'],
    [20, 'at the heal at 20 s'],
    [23, '3 s after the heal at 20 s'],
    [40, 'at the start of the partition at 40 s'],
    [43, '3 s after the partition at 40 s'],
    [73, '3 s after the heal'],
  ] as const)
    assert.equal(run.when(time), described);
});

test('times count from the fault, however late in its phase it comes', () => {
  const late = recorded(document => {
    const both = [cut(1, 30)];
    document.plan = plan(groups, [
      [0, 1, both],
      [1, 0, both],
    ]);
  });
  const run = new Run(late);
  assert.deepEqual([run.faults[0].from, run.heal, run.start, run.end], [0, 29, -11, 59]);
  assert.equal(run.series('member.state', ({ node }) => node === 'b1')[0].line.at(2.6), 0);
  assert.match(plain(done(run)[0]), /^For 29 s, zone b/);
});

test('a run without a fault says why there was none', () => {
  const described = (verdict: string, change: (document: Document) => void = () => {}) => {
    const made = recorded(document => {
      Object.assign(document.run, { verdict, fault_mono_ns: null });
      document.report.proofs = [];
      change(document);
    });
    return plain(done(new Run(made))[0]);
  };
  const unplanned = (document: Document) => (document.plan = null);
  const watching = (document: Document) => (document.plan!.groups = []);
  const copied = (document: Document) => (document.run.reason = 'it was still running when this copy was made');
  assert.equal(described('running'), 'The fault has not started yet.');
  assert.equal(described('running', copied), 'The fault had not started yet when this copy was made.');
  assert.equal(described('aborted'), 'No fault was injected: the run ended before the fault’s start.');
  const postponed = (document: Document) => {
    document.run.fault_mono_ns = recorded().run.fault_mono_ns;
    document.phases = [phase('baseline', -10, 0), phase('split', 0, 30, null), phase('recovery', 30, 60, [-5, -3])];
    document.report.injected = 'No node reported.';
  };
  assert.equal(described('invalid', postponed), 'No node reported.');
  assert.equal(described('running', unplanned), 'Nothing is planned yet.');
  assert.equal(described('invalid', unplanned), 'No fault was injected: the run ended before it had a plan.');
  assert.equal(described('running', watching), 'No fault is planned: this run only observes.');
  assert.equal(described('passed', watching), 'No fault was planned: this run only observed.');
});

test('a fault that is still in force has no length yet', () => {
  const run = recorded(document => {
    document.run.verdict = 'running';
    document.phases = [phase('baseline', -10, 0), phase('partition', 0, 30, [0, 12]), phase('recovery', 30, 60, null)];
  });
  assert.match(plain(done(new Run(run))[0]), /^For at least 12 s, zone b/);
});

test('only what is proven is stated as a fact', () => {
  const stopped = { what: 'stop', nodes: ['b1'], system: '', hook: '', at_ns: 0, undo_at_ns: 30e9 };
  const unproven: Record<string, (document: Document) => void> = {
    'a finding counts against it': ({ report }) => (report.proofs[0].status = 'unproven'),
    'checks are missing': ({ report }) => (report.proofs[0].status = 'incomplete'),
    'only a later fault is proven': ({ report }) => (report.proofs = [proofOf(30, 40)]),
    'the stop took most of its time': document => {
      Object.assign(document.plan!, { groups: [], processes: [stopped] });
      document.report.proofs = [proofOf(0, 30), proofOf(0, 30, { processes: true, nodes: ['b1'], status: 'unproven' })];
    },
  };
  for (const [why, change] of Object.entries(unproven)) {
    const run = new Run(recorded(change));
    assert.match(plain(done(run)[0]), /^Planned, but not proven: for 30 s, /, why);
    assert.match(label(run, run.faults[0]), / \(not proven\)$/, why);
    assert.ok(!isProven(run, run.faults[0]), why);
  }
});

test('each node is dead until its own processes are started again', () => {
  const run = new Run(
    recorded(document => {
      const kill = (nodes: string[], until: number) => {
        return { what: 'kill', nodes, system: '', hook: '', at_ns: 0, undo_at_ns: until * 1e9 };
      };
      Object.assign(document.plan!, { groups: [], processes: [kill(['b1'], 10), kill(['b2'], 30), kill(['c1'], 30)] });
    }),
  );
  assert.deepEqual(done(run).map(plain), [
    'For 10 s, every process on b1 was dead.',
    'For 30 s, every process on b2 and c1 was dead.',
  ]);
  // They were killed at the same moment.
  assert.equal(moments(run)[0].label, 'zones b and c: every process killed');
});

test('a run in which only the network was watched has its fault', () => {
  const run = new Run(recorded(document => (document.series = [])));
  assert.deepEqual([run.faults.length, run.heal, run.end], [1, 30, 60]);
});

test('the way back is not open while it has a fault of its own', () => {
  const described = say(
    plan(groups, [
      [0, 1, [cut(0, 15)]],
      [1, 0, [cut(0, 25)]],
    ]),
  );
  assert.match(described, /^For 15 s, nothing that .* For 25 s, nothing that /);
  assert.doesNotMatch(described, /reverse direction/);
});
