// A small run as results/report/html.cpp writes it. Zone b (b1, b2) is partitioned from zones a (m1, m2, m3, a1) and c
// (c1) for 30 s, and six instances answer. Each test changes the parts that it needs.
import type { Document, Milestone, Proof, Segment, Stage } from '../src/data';

const kZero = 100e9; // T on the controller's clock
const kZones: Record<string, string[]> = { a: ['m1', 'm2', 'm3', 'a1'], b: ['b1', 'b2'], c: ['c1'] };
export const zoneOf = (node: string) => Object.keys(kZones).find(zone => kZones[zone].includes(node)) ?? '';

// Steps [seconds since the fault, value], seen every 100 ms until the next one.
export function steps(...changes: [number, number | null][]): string {
  const numbers: (number | null)[] = [];
  let last = 0;
  changes.forEach(([at, value], i) => {
    const from = at * 1000,
      until = (changes[i + 1]?.[0] ?? 60) * 1000 - 100;
    numbers.push(from - last, until - from, value);
    last = until;
  });
  return JSON.stringify(numbers).slice(1, -1);
}

export function signal(name: string, labels: Record<string, string>, ...changes: [number, number | null][]) {
  return {
    signal: name,
    labels: { ...(labels.node ? { zone: zoneOf(labels.node) } : {}), ...labels },
    stale_ms: 1000,
    segments: steps(...changes),
  };
}
export const instance = (id: string, node: string, ...changes: [number, number | null][]) =>
  signal('app.answers', { app: 'web', instance: id, node }, ...changes);

export const cut = (from: number, until: number, more: Partial<Segment> = {}): Segment => ({
  from_ns: from * 1e9,
  until_ns: until * 1e9,
  scope: {},
  treatment: 'drop',
  ...more,
});
// What happens to packets between groups; [sender, receiver, segments].
export function plan(groups: string[][], links: [number, number, Segment[]][]): Document['plan'] {
  return {
    groups: groups.map((nodes, group) => ({
      group,
      nodes,
      schedule: links
        .filter(([from]) => from === group)
        .map(([, peer, segments]) => ({ direction: 'egress', peer, segments })),
    })),
    impairments: [{ text: 'delay 50ms' }, { text: 'delay 100ms' }],
    processes: [],
  };
}
const bothWays = (a: number, b: number, segments: Segment[]): [number, number, Segment[]][] => [
  [a, b, segments],
  [b, a, segments],
];

// `came`: when it really was; null: never.
export function phase(name: string, from: number, until: number, came: [number, number] | null = [from, until]) {
  return {
    name,
    planned_from_ns: from * 1e9,
    planned_until_ns: until * 1e9,
    from_mono_ns: came && kZero + came[0] * 1e9,
    until_mono_ns: came && kZero + came[1] * 1e9,
  };
}

export const proofOf = (from: number, until: number, more: Partial<Proof> = {}): Proof => ({
  name: "partition in phase 'partition'",
  packets: true,
  processes: false,
  nodes: [],
  from_mono_ns: kZero + from * 1e9,
  until_mono_ns: kZero + until * 1e9,
  status: 'proven',
  findings: [],
  ...more,
});
export const milestone = (kind: Milestone['kind'], subject: string, at: number, ...nodes: string[]): Milestone => ({
  kind,
  subject,
  first_mono_ns: kZero + at * 1e9,
  last_mono_ns: kZero + at * 1e9,
  nodes,
  events: nodes.length,
  follows_gap: false,
});
const result = (title: string, measured: string, bound: string, used: number | null) => {
  return { expectation: title.replaceAll(' ', '-'), title, verdict: 'confirmed', code: 'held', measured, bound, used };
};

export function recorded(change: (document: Document) => void = () => {}): Document {
  const nodes = Object.entries(kZones).flatMap(([zone, names]) =>
    names.map(name => ({
      name,
      zone,
      group: zone === 'b' ? 1 : 0,
      roles: name[0] === 'm' ? 'master' : 'agent',
      addresses: '10.0.0.1',
      agentless: false,
      dumps_taken: true,
      dumps_equal: true,
      difference: [],
      clock_uncertainty_ns: 200000,
    })),
  );
  const path = (stage: string, from: string, to: string, cut: boolean) => ({
    stage,
    from,
    to,
    expected_cut: cut,
    sent: 100,
    received: cut ? 0 : 100,
    rtt_p50_ns: 3e5,
  });
  const verdict = (title: string, more: object) => ({
    expectation: title.replaceAll(' ', '-'),
    title,
    during: 'partition',
    quote: '',
    definition: 'always sum(app.answers{zone=cut}) >= baseline',
    verdict: 'confirmed',
    evidence: 'it held',
    at_mono_ns: kZero,
    ...more,
  });
  const document: Document = {
    zonequake_version: '0.1.0',
    run: {
      id: 7,
      title: 'An agent-only zone is partitioned',
      caveat: 'T1-C2',
      reason: '',
      verdict: 'passed',
      experiment_path: 'experiments/x.toml',
      experiment_text: 'title = "x"',
      cluster_name: 'three',
      cluster_path: 'experiments/three.toml',
      cluster_text: '',
      labels: {},
      variables: { replicas: 6 },
      versions: { swarm: '20.10' },
      started_wall_ns: 1795559431e9,
      started_mono_ns: kZero - 12e9,
      ended_wall_ns: 1795559505e9,
      fault_mono_ns: kZero,
    },
    report: {
      score: 'all 2 expectations held',
      reason: '',
      codes: [],
      remarks: [],
      proofs: [proofOf(0, 1000, { processes: true, nodes: nodes.map(node => node.name) })],
      injected:
        'The partition between a+c and b was in force on all 7 nodes for 30 s: 3,500 packets dropped, none passed.',
      cleanup: "Every node's network was restored.",
      restored: true,
      expectations: [
        result('apps kept running in zone b', 'held for 30 s', '', null),
        result('masters marked zone b unreachable', 'after 3.5 s', 'at most 7.5 s', 3.5 / 7.5),
      ],
      alerts: { summary: '', rules: [] },
      violations: [],
      invariants_held: ['there were never two leaders'],
    },
    milestones: [
      milestone('marked', 'swarm', 3.5, 'b1', 'b2'),
      milestone('instance-started', 'web', 4.5, 'a1', 'c1'),
      milestone('active', 'swarm', 31, 'b1', 'b2'),
      milestone('instance-stopped', 'web', 34, 'b1', 'b2'),
    ],
    plan: plan(
      [
        ['m1', 'm2', 'm3', 'a1', 'c1'],
        ['b1', 'b2'],
      ],
      bothWays(0, 1, [cut(0, 30)]),
    ),
    phases: [phase('baseline', -10, 0), phase('partition', 0, 30), phase('recovery', 30, 60)],
    nodes,
    verdicts: [
      verdict('apps kept running in zone b', {}),
      verdict('masters marked zone b unreachable', {
        definition: 'max(known member.state{zone=cut}) == 0 within unreachable_max',
      }),
    ],
    evidence: nodes.map(node => ({
      node: node.name,
      dropped_packets: 500,
      impaired_packets: 0,
    })),
    paths: ['before', 'during:partition', 'after'].flatMap(stage => [
      path(stage, 'm1', 'b1', stage[0] === 'd'),
      path(stage, 'b1', 'm1', stage[0] === 'd'),
      path(stage, 'm1', 'c1', false),
    ]),
    events: [{ at_mono_ns: kZero, kind: 'phase', node: '', text: 'partition' }],
    series: [
      ...['m1', 'm2', 'm3'].map(node =>
        signal('master.leads', { node, system: 'swarm' }, [-10, node === 'm1' ? 1 : 0]),
      ),
      ...['m1', 'm2', 'm3'].map(node => signal('scheduler.accepts', { node, system: 'swarm' }, [-10, 1])),
      ...['a1', 'c1'].map(node => signal('member.state', { node, seen_by: 'm1', system: 'swarm' }, [-10, 1])),
      ...['b1', 'b2'].map(node =>
        signal('member.state', { node, seen_by: 'm1', system: 'swarm' }, [-10, 1], [3.5, 0], [31, 1]),
      ),
      instance('1', 'a1', [-10, 1]),
      instance('2', 'a1', [-10, 1]),
      instance('3', 'c1', [-10, 1]),
      instance('4', 'c1', [-10, 1]),
      instance('5', 'b1', [-10, 1], [34, 0]),
      instance('6', 'b2', [-10, 1], [34, 0]),
      instance('7', 'a1', [4.5, 1]),
      instance('8', 'c1', [4.5, 1]),
    ],
  };
  change(document);
  return document;
}

// Adds a service that fails during the partition, and from zone b also for 10 s after it.
export const withService = () =>
  recorded(document => {
    const stage: Stage = {
      from_mono_ns: kZero,
      until_mono_ns: kZero + 30e9,
      lost_zones: ['b'],
      outcome: 'missed',
      expected: false,
      requests: 8,
      failed: 6,
      p99_ns: null,
      when: 'without zone b',
      recovery: 'not within 20 s',
      evidence: '2 of 4 requests failed after the first 20 s (status 503: <h1>down</h1>)',
    };
    const objective = 'recover within 20s, then 99% of requests succeed within 1s';
    document.report.services = [{ name: 'shop', target: 'http://shop/', rate: 1, objective, stages: [stage] }];
    const common = { service: 'shop', from_mono_ns: kZero - 10e9, step_ns: 10e9 };
    document.traffic = [
      { ...common, zone: 'a', steps: [[0, 4], [4, 4], [0, 0], [2, 4], [0, 4], null] },
      { ...common, zone: 'b', steps: [[0, 4], [4, 4], [4, 4], [4, 4], [4, 4], [0, 4]] },
    ];
    document.series.push(signal('shop.p99_ms', { node: 'a1' }, [-10, 12], [0, 1000], [35, 14]));
  });

// Adds workers to each zone, with an instance and a health check each. a-7 is marked unreachable without a fault, b-8
// never comes back, c-9 is not restored, and the check of c-5 has no data.
export const large = (perZone: number) =>
  recorded(document => {
    document.run.variables.replicas += 3 * perZone;
    for (const zone of Object.keys(kZones))
      for (let i = 0; i < perZone; i++) {
        const node = `${zone}-${i}`,
          group = Number(zone === 'b'),
          lag = (4 * i) / perZone;
        document.nodes.push({ ...document.nodes[3], name: node, zone, group, dumps_equal: node !== 'c-9' });
        document.plan!.groups[group].nodes.push(node);
        document.evidence.push({ node, dropped_packets: 500, impaired_packets: 0 });
        const away: [number, number][] = group ? [[3 + lag, 0], [31 + lag, Number(node !== 'b-8')]] : [];
        if (node === 'a-7') away.push([42, 0], [50, 1]);
        document.series.push(
          ...['m1', 'm2', 'm3'].map(seen_by =>
            signal('member.state', { node, zone, seen_by, system: 'swarm' }, [-10, 1], ...away),
          ),
          signal('app.answers', { app: 'web', instance: node, node, zone }, [-10, 1]),
          signal('shop.ok', { node, zone }, [-10, node === 'c-5' ? null : 1], ...away),
          signal('shop.latency_ms', { node, zone }, [-10, 2 + lag], [0, 2 + 3 * lag], [30, 2 + lag]),
        );
      }
  });
