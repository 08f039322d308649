// A run with a diagnosis, a dependency map and logs.
import type { Component, Dependency, DependencyMap, Document } from '../src/data';
import { withService } from './run';

const component = (name: string, zones: string, kind: Component['kind'] = 'program'): Component => ({
  kind,
  name,
  ports: [],
  zones: [...zones].map(zone => ({ zone, nodes: 1 })),
  examples: [...zones].map(zone => `${zone}1`),
});

// Zone b is lost.
const uses = (client: number, server: number, to: string, suspect: number | null = null): Dependency => ({
  client,
  server,
  protocol: 'tcp',
  port: 8000 + server,
  routes: [{ from: 'a', to, crosses_fault: to === 'b' }],
  dropped: 0,
  suspect,
  only_zone: null,
});

export const shopMap = (): DependencyMap => ({
  zones: ['a', 'b', 'c'],
  components: [
    component('shop', '', 'service'),
    component('haproxy', 'abc'),
    component('orders', 'abc'),
    component('postgres', 'abc'),
    component('prices', 'b'),
    component('192.0.2.53', '', 'outside'),
  ],
  dependencies: [
    uses(2, 3, 'b', 1),
    uses(2, 4, 'b', 2),
    uses(1, 2, 'b'),
    uses(3, 3, 'b'),
    uses(0, 1, 'a'),
    uses(2, 5, ''),
  ],
  omitted: 0,
  coverage: 'Connections were sampled on 7 of 7 nodes.',
});

// A tree of services, of which every second also uses one of three databases. The last calls back to the second.
export function manyServices(size: number): DependencyMap {
  const components = Array.from({ length: size }, (_, i) => component(`service-${i}`, i % 7 ? 'abc' : 'ab'));
  const dependencies = [uses(5, size - 1, 'b', 1), uses(size - 4, 1, 'a')];
  for (let i = 1; i < size - 3; i++) {
    dependencies.push(uses(Math.floor((i - 1) / 3), i, i % 3 ? 'a' : 'b'));
    if (i % 2) dependencies.push(uses(i, size - 1 - (i % 3), 'a'));
  }
  return { ...shopMap(), components, dependencies };
}

export function withCause(): Document {
  const document = withService();
  const example = 'Connection is not available, request <b>timed out';
  const text = {
    finding: 'orders on a1 kept waiting on 4 connections to b1:5432 (postgres) that it had opened before the fault.',
    log: `Its log, 212 times: "${example}"`,
    remedy: 'Usual remedy: a socket timeout in the client.',
    library: 'It uses <i>pgJDBC 42.7.',
    code: 'pool.on("<u>error", log);',
  };
  const suspects = ['dead-connection', 'single-zone'].map(kind => ({ kind, text }));
  const story = [
    { time: '0.2 s', text: 'requests began to fail: status 503' },
    { time: '2.0 s', text: text.log },
  ];
  const wrong_writes_mono_ns = [document.run.fault_mono_ns! + 3e9];
  document.report.diagnoses = [
    { service: 'shop', title: 'Why shop failed without zone b', story, wrong_writes_mono_ns, suspects, notes: [] },
  ];
  const log = { node: 'a1', source: '/var/log/orders.log' };
  const first_mono_ns = document.run.fault_mono_ns! + 2e9;
  const patterns = [
    { ...log, nodes: 2, example, message: example, quoted: true, first_mono_ns, counts: [12, 0, 100, 100] },
    { ...log, nodes: 1, example: 'msg=late', message: 'late', quoted: false, first_mono_ns, counts: [1] },
  ];
  const excerpts = [{ ...log, lines: [example], skipped_bytes: 0, error: '' }];
  return { ...document, dependency_map: shopMap(), logs: { patterns, excerpts, is_shortened: false } };
}
