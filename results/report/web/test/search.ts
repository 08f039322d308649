// Results of `zonequake explore` and `zonequake explore limits`.
import type { Violation, WitnessOperation } from '../src/data';
import type { Exploration, Finding } from '../src/exploration';
import type { Limits } from '../src/limits';

const operation = (node: string, text: string, at: number, ms: number, outcome: WitnessOperation['outcome'] = 'ok') => {
  const start_mono_ns = (100 + at) * 1e9;
  return { node, op: text.split(' ')[0], text, outcome, start_mono_ns, end_mono_ns: start_mono_ns + ms * 1e6 };
};

export const violation = (more: Partial<Violation> = {}): Violation => ({
  code: 'not-linearizable', class: 'safety', system: 'etcd', documented: '', from_mono_ns: 100e9, until_mono_ns: 129e9,
  text: "No order of the operations explains 'read m1-17' on m3",
  witness: [
    operation('m1', 'write m1-17 at revision 90', -0.02, 4),
    operation('m2', 'write m2-21', 0.8, 2000, 'unknown'),
    operation('m1', 'read m2-21', 3.1, 1.2),
    operation('m3', 'read m1-17', 29, 0.4),
  ],
  ...more,
});

export const finding = (more: Partial<Finding> = {}): Finding => ({
  ...violation(), signature: 'not-linearizable', status: 'proven', confirmation: null, seen_in: ['leader/drop/4s'],
  first: { run: 4, trial: 'leader/drop/4s', number: 4, seconds: 31 },
  reproducer: {
    trial: 'leader/drop/2s', title: 'The leader is isolated for 2 s', steps: 1, k: 9, n: 10, low: 0.555, high: 0.997,
    file: 'not-linearizable.toml', text: '[[expect]]\ninvariant = "not-linearizable"\n',
  },
  ...more,
});

export const exploration = (findings: Finding[]): Exploration => ({
  format: 'zonequake-exploration', name: 'nightly', cluster: 'etcd-3', system: 'etcd', versions: { etcd: '3.4.23' },
  seconds: 1800, trials: 112, controls: 8, unusable: 2, sequences: 30, ended: '', findings,
  coverage: {
    shapes: [
      { name: 'leader', title: 'The leader is isolated' },
      { name: 'bridge', title: 'The leader loses one follower' },
    ],
    kinds: ['drop', 'reject', 'flap', 'delay', 'loss', 'pause', 'kill'],
    cells: ['drop', 'reject', 'flap', 'delay', 'loss'].flatMap((kind, i) => [
      { shape: 'leader', kind, trials: 5 - i, signatures: findings.slice(i, 3 - i).map(finding => finding.signature) },
      { shape: 'bridge', kind, trials: i < 3 ? 1 : 0, signatures: [] },
    ]),
  },
  checked: ['writes-lost', 'not-linearizable', 'needless-election'],
  not_covered: ['Faults of disks and clocks'],
});

const points = (values: number[], served: number, failed: number) =>
  values.map(value => ({ value, served, failed, undecided: 3 - served - failed, runs: [1, 2, 3] }));

export const limits = (): Limits => ({
  format: 'zonequake-limits', cluster: 'etcd-3', system: 'etcd', between: 'zones', ended: '',
  criterion: 'The cluster serves if its writes succeed within 1 s',
  ladders: [
    {
      name: 'latency',
      unit: 'ms',
      text: 'etcd serves up to 436 ms RTT',
      points: [
        ...points([0, 10, 25, 50, 100, 200, 400, 436], 3, 0),
        ...points([476], 1, 2),
        ...points([566, 800, 1600], 0, 3),
        ...points([3200], 0, 0),
      ],
      changes: [{ from: 436, to: 476, recovers: false }],
      guide: [
        { label: 'zones', value: 10, serves: true },
        { label: 'near regions', value: 100, serves: null },
        { label: 'far regions', value: 500, serves: false },
      ],
    },
    {
      name: 'bandwidth', unit: 'Mbit/s', text: 'etcd serves down to 1 Mbit/s.', guide: [],
      points: [...points([16, 4, 1], 3, 0), ...points([0.5], 0, 3), ...points([0.25], 3, 0)],
      changes: [{ from: 1, to: 0.5, recovers: false }, { from: 0.5, to: 0.25, recovers: true }],
    },
    { name: 'loss', unit: '%', text: 'Not measured', points: [], changes: [], guide: [] },
  ],
});
