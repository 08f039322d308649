// Renders the evidence that each fault was in force, affected only the planned paths, and was cleaned up.
import type { Node, Path, Proof } from './data';
import { disclosure, foldedRows, h, headedTable, hintLine, scrollRegion, tableRow, tint, titledSection } from './dom';
import type { Fault } from './faults';
import { groupBy, has, median } from './groups';
import type { Run } from './model';
import { count, list, number, some, span, upper, zoneName } from './words';

const sum = <T>(items: T[], value: (item: T) => number) => items.reduce((total, item) => total + value(item), 0);

// Returns whether the report model has proven all of the experiment's faults that make up this drawn fault.
export function isProven(run: Run, fault: Fault): boolean {
  const slack = 0.02; // seconds; faults that only touch do not overlap
  const own = run.document.report.proofs.filter(proof => {
    if (proof.from_mono_ns === null || proof.until_mono_ns === null) return false;
    const [from, until] = [run.seconds(proof.from_mono_ns), run.seconds(proof.until_mono_ns)];
    const overlap = Math.abs(from - fault.from) < slack || (from < fault.until - slack && fault.from < until - slack);
    return (
      overlap &&
      (fault.kind === 'process' ? proof.processes && fault.hit.some(node => has(proof.nodes, node)) : proof.packets)
    );
  });
  return own.length > 0 && own.every(proof => proof.status === 'proven');
}

// The style and the heading of each status, the worst first.
const kStatus: Record<Proof['status'], [string, string]> = {
  unproven: ['no', 'Not proven'],
  incomplete: ['open', 'Not fully checked'],
  pending: ['open', 'Not proven yet'],
  'not-injected': ['open', 'Not injected'],
  proven: ['ok', 'Proven'],
};

export function points({ document: { report } }: Run): { style: string; what: string; detail: string }[] {
  const points = Object.entries(kStatus).flatMap(([status, [style, word]]) => {
    const own = report.proofs.filter(proof => proof.status === status);
    if (!own.length) return [];
    const names = [...new Set(own.map(proof => proof.name))];
    const codes = new Map(
      own.flatMap(proof => proof.findings).map(finding => [finding.code, `${finding.text} [${finding.code}]`]),
    );
    const what = `${word}: ${names.length > 3 ? some(own.length, 'fault') : names.join(', ')}`;
    return [{ style, what, detail: [...codes.values()].join('; ') }];
  });
  if (!points.length) points.push({ style: 'open', what: 'No fault to prove', detail: '' });
  points[0].detail = [points[0].detail, report.injected].filter(Boolean).join('. ');
  const style = report.restored === null ? 'open' : report.restored ? 'ok' : 'no';
  return report.cleanup ? [...points, { style, what: report.cleanup, detail: '' }] : points;
}

export const proof = (run: Run) =>
  h(
    'ul',
    { class: 'proof', 'aria-label': 'Proof' },
    ...points(run).map(({ style, what, detail }) => h('li', { class: style }, h('b', {}, what), detail)),
  );

// Maps each node to its row of the reachability matrix: its zone, or its group if the zone has several groups.
function places(run: Run): Map<string, string> {
  const names = new Map<string, string>();
  for (const zone of run.zones) {
    const nodes = run.document.nodes.filter(node => node.zone === zone);
    const groups = groupBy(nodes, node => node.group);
    for (const node of nodes) {
      const alike = groups.get(node.group)!;
      const name = alike.length > 2 ? `${alike[0].name} +${alike.length - 1}` : alike.map(node => node.name).join(' ');
      names.set(node.name, groups.size === 1 ? zoneName(zone) : name);
    }
  }
  return names;
}

interface Seen {
  style: 'none' | 'leak' | 'shut' | 'part' | 'open';
  words: string;
}

function seen(paths: Path[]): Seen {
  if (!sum(paths, path => path.sent)) return { style: 'none', words: '·' };
  const cut = paths.filter(path => path.expected_cut);
  if (cut.some(path => path.received > 0)) return { style: 'leak', words: 'leak' };
  if (cut.length === paths.length) return { style: 'shut', words: 'drop' };
  const open = paths.filter(path => path.received > 0);
  if (!open.length) return { style: 'leak', words: 'lost' };
  const middle = median(open.map(path => path.rtt_p50_ns / 1e6));
  if (cut.length) return { style: 'part', words: 'part' };
  return { style: 'open', words: middle < 1 ? '<1' : number(Math.round(middle)) };
}

function cell(paths: Path[], row: string, column: string): HTMLElement {
  const { style, words } = seen(paths);
  const say = (words: string) => `${row} to ${column}: ${words}`;
  if (style === 'none')
    return h('td', { class: style, title: say('not probed') }, words, h('span', { class: 'say' }, ' not probed'));
  const arrived = `${number(sum(paths, path => path.received))} of ${number(sum(paths, path => path.sent))}`;
  return h('td', { class: style, title: say(`${arrived} probes arrived`) }, words);
}

interface Picture {
  title: string;
  between(from: string, to: string): Path[];
}

const isDuring = (stage: string) => stage.startsWith('during:');
// Formats a stage as "“first”", or as "“first”, part 1 of 2" if the faults change within the phase.
function phaseIn(stage: string): string {
  const [, phase, part] = /^during:([^]*?)(?: (\d+ of \d+))?$/.exec(stage)!;
  return `“${phase}”${part ? `, part ${part}` : ''}`;
}

// Returns a reachability matrix per stage, in time order. Consecutive fault stages with equal results are merged.
export function pictures(run: Run, where = places(run)): Picture[] {
  const { paths } = run.document;
  const names = [...new Set(where.values())];
  const found: { stages: string[]; look: string; between: Picture['between'] }[] = [];
  for (const stage of new Set(paths.map(path => path.stage))) {
    const own = paths.filter(path => path.stage === stage);
    const between = (from: string, to: string) =>
      own.filter(path => where.get(path.from) === from && where.get(path.to) === to);
    const look = names.flatMap(from => names.map(to => seen(between(from, to)).words)).join();
    const before = found.at(-1);
    if (before?.look === look && isDuring(stage) && isDuring(before.stages[0])) before.stages.push(stage);
    else found.push({ stages: [stage], look, between });
  }
  const single = found.filter(matrix => isDuring(matrix.stages[0])).length === 1;
  return found.map(({ stages, between }) => {
    if (!isDuring(stages[0])) return { title: upper(stages[0]), between };
    return { title: `During ${single ? `the ${run.noun}` : list(stages.map(phaseIn)).join('')}`, between };
  });
}

export function reachability(run: Run): HTMLElement | null {
  const where = places(run),
    names = [...new Set(where.values())];
  if (!run.document.paths.length || names.length > 12) return null;
  const zoneOf = (place: string) => run.zoneOf([...where].find(([, name]) => name === place)![0]);
  const head = (name: string, scope: string) => h('th', { scope, class: 't' + tint(zoneOf(name)) }, name);
  const tables = pictures(run, where).map(({ title, between }) =>
    h(
      'table',
      {},
      h('caption', {}, title),
      h('thead', {}, tableRow(h('td'), ...names.map(name => head(name, 'col')))),
      h(
        'tbody',
        {},
        ...names.map(from => tableRow(head(from, 'row'), ...names.map(to => cell(between(from, to), from, to)))),
      ),
    ),
  );
  return h(
    'section',
    { class: names.length > 4 ? 'reach broad' : 'reach', 'aria-labelledby': 'h-reach' },
    h('h2', { id: 'h-reach' }, 'Reachability'),
    h('div', { class: 'matrix' }, ...tables),
    hintLine('RTT (ms) from the row’s zone to the column’s. A dot means not probed.'),
  );
}

const kOutliers = 10;

const afterwards = (node: Node) =>
  node.agentless ? 'no agent' : !node.dumps_taken ? 'not checked' : node.dumps_equal ? 'restored' : 'changed';
const uncertainty = (ns: number) => span(ns / 1e9).replace(/^0 ms/, `${number(Number((ns / 1e6).toFixed(1)))} ms`);

// Returns the nodes that were not restored, or that differ from their group, the most important first.
function outliers(nodes: Node[], packets: (node: Node) => number): Node[] {
  const groups = [...groupBy(nodes.filter(node => !node.agentless), node => node.group).values()];
  const clock = Math.max(1e6, 10 * median(groups.flat().map(node => node.clock_uncertainty_ns)));
  const found = new Set([
    ...['changed', 'not checked'].flatMap(state => nodes.filter(node => afterwards(node) === state)),
    ...groups.flatMap(all => (median(all.map(packets)) > 0 ? all.filter(node => !packets(node)) : [])),
    ...nodes
      .filter(node => node.clock_uncertainty_ns > clock)
      .sort((a, b) => b.clock_uncertainty_ns - a.clock_uncertainty_ns),
  ]);
  return [...found];
}

export function nodeTable(run: Run): HTMLElement {
  const { evidence, nodes } = run.document;
  const impairs = evidence.some(evidence => evidence.impaired_packets > 0);
  const counters = groupBy(evidence, evidence => evidence.node);
  const dropped = (node: Node) => sum(counters.get(node.name) ?? [], evidence => evidence.dropped_packets);
  const impaired = (node: Node) => sum(counters.get(node.name) ?? [], evidence => evidence.impaired_packets);
  // Renders one node, or the totals of a zone.
  const row = (all: Node[]) => {
    const node = all.length === 1 && all[0];
    const states = groupBy(all, afterwards);
    const clocks = all.filter(node => !node.agentless).map(node => node.clock_uncertainty_ns);
    return tableRow(
      h('th', { scope: 'row', class: 't' + tint(all[0].zone) }, node ? node.name : count(all.length, 'node')),
      h('td', {}, zoneName(all[0].zone)),
      h('td', {}, [...new Set(all.flatMap(node => node.roles.split(/, */)))].filter(Boolean).join(', ')),
      h('td', {}, node && node.addresses.split(/[ ,]+/)[0]),
      h('td', { class: 'num' }, number(sum(all, dropped))),
      impairs && h('td', { class: 'num' }, number(sum(all, impaired))),
      h(
        'td',
        { class: states.has('changed') ? 'bad' : '' },
        [...states].map(([state, own]) => (states.size > 1 ? `${number(own.length)} ${state}` : state)).join(', '),
        node && node.difference.length > 0 && disclosure('diff', h('pre', {}, node.difference.join('\n'))),
      ),
      h('td', { class: 'num' }, clocks.length > 0 && `${node ? '' : '≤ '}${uncertainty(Math.max(...clocks))}`),
    );
  };
  const zones = run.isLarge ? [...groupBy(nodes, node => node.zone).values()] : [];
  const first = run.isLarge ? outliers(nodes, node => dropped(node) + impaired(node)) : nodes;
  const shown = Math.min(first.length, run.isLarge ? kOutliers : Infinity);
  const rows = [
    ...zones.map(row),
    ...foldedRows([...new Set([...first, ...nodes])], shown, 'nodes', node => row([node])),
  ];
  const hint =
    `${count(first.length, 'outlier')}: ` +
    `nodes that were not restored, counted no packets or had a very uncertain clock.`;
  const heads = [
    'node',
    'zone',
    'roles',
    'address',
    'packets dropped',
    impairs && 'packets impaired',
    'network afterwards',
    'clock uncertainty',
  ].filter(Boolean) as string[];
  return titledSection(
    'h-nodes',
    `Packet counters and cleanup by ${run.isLarge ? 'zone' : 'node'}`,
    run.isLarge && first.length > 0 && hintLine(hint),
    scrollRegion('Nodes', headedTable('rows', heads, rows, /packets|clock/)),
  );
}
