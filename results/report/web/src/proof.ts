// The proof: that the fault was in force, that it was nowhere else, and that nothing is left.
import type { Path } from './data';
import { h, tint } from './dom';
import { isWhole, type Fault } from './faults';
import { length, overlaps } from './line';
import { plain, type Run } from './model';
import { list, number, span, upper } from './words';

const sum = <T>(items: T[], value: (item: T) => number) => items.reduce((total, item) => total + value(item), 0);
const distinct = <T>(items: T[]) => new Set(items).size;

// What is recorded of a process fault that has several ways: a testbed kills what it is to restart, and also what it is
// to stop on a node without an agent.
const kWays: Record<string, string[][]> = {
  restart: [['restart'], ['kill', 'start']],
  stop: [['stop'], ['kill']],
};

// Whether the nodes' counts and the probes prove that this fault was in force. A plan alone proves nothing.
export function isProven(run: Run, fault: Fault): boolean {
  const { events, evidence, paths, processes } = run.document;
  const concerned = new Set([...fault.hit, ...fault.others]);
  if (fault.kind === 'process') {
    const step = fault.what.startsWith('hook') ? fault.what : fault.what.split(' ')[0];
    const ways = kWays[step] ?? [[step]];
    const steps = processes.filter(one => ways.flat().includes(one.step) && concerned.has(one.node));
    return (
      steps.every(one => !one.error && one.done_mono_ns !== null) &&
      ways.some(way => way.every(name => steps.some(one => one.step === name)))
    );
  }
  if (events.some(event => event.kind === 'unproven')) return false;
  const own = evidence.filter(
    one =>
      one.treatment === fault.kind &&
      concerned.has(one.node) &&
      overlaps(fault, { from: run.seconds(one.from_mono_ns), until: run.seconds(one.until_mono_ns) }),
  );
  if (fault.kind === 'impair') return own.some(one => one.impaired_packets > 0);
  const leaks = paths.some(path => path.expected_cut && path.received > 0);
  return own.some(one => one.dropped_packets > 0) && own.every(one => one.passed_packets === 0) && !leaks;
}

// Whether nothing went between these nodes and all others, and that is proven.
export const isCutOff = (run: Run, nodes: string[]) =>
  run.faults.some(
    fault => isWhole(fault) && nodes.every(node => fault.hit.includes(node)) && isProven(run, fault),
  );

interface Point {
  good: boolean | null; // null: nobody looked yet
  what: string;
  detail: string;
}

// What measurements during the fault say of each thing that was asked for: "delay", "loss", "rate". Those from before
// and after it say nothing of it.
function measured({ faults, document: { measurements } }: Run): { good: boolean | null; detail: string } {
  const during = measurements.filter(
    one => one.stage.startsWith('during') && one.asked > 0 && one.within !== 'unknown',
  );
  const within = during.filter(one => one.within === 'yes').length;
  const texts = faults.flatMap(fault => fault.steps.flatMap(step => (step.text ? step.text.split(', ') : [])));
  const missing = [...new Set(texts.map(text => text.split(' ')[0]))].filter(
    what => !during.some(one => one.quantity.split('_')[0] === what),
  );
  const parts = [];
  if (during.length) parts.push(`${number(within)} of ${number(during.length)} measurements within tolerance`);
  if (missing.length) parts.push(`not measured during the fault: ${list(missing).join('')}`);
  return { good: within < during.length ? false : missing.length ? null : true, detail: parts.join('; ') };
}

export function points(run: Run): Point[] {
  const { evidence, paths, nodes, processes } = run.document;
  const points: Point[] = [];
  const goesOn = run.document.run.verdict === 'running';
  const drops = evidence.filter(one => one.treatment !== 'impair');
  const cuts = run.faults.filter(fault => fault.kind === 'drop' || fault.kind === 'reject');
  if (cuts.length) {
    const dropped = sum(drops, one => one.dropped_packets),
      passed = sum(drops, one => one.passed_packets);
    const active = distinct(drops.filter(one => one.dropped_packets > 0).map(one => one.node));
    const good = cuts.every(cut => isProven(run, cut));
    // The counters of a run without an end are those that were last fetched, which may be long before its record ends.
    const isOpen = run.document.run.verdict === 'interrupted' || goesOn;
    const lasted = isOpen ? 'when they were last counted' : `for ${span(Math.max(...cuts.map(length)))}`;
    points.push({
      good: good || !goesOn ? good : null,
      what: good ? 'The cut was real' : `The cut is not proven${goesOn ? ' yet' : ''}`,
      detail: `${number(dropped)} packets dropped, ${number(passed)} let through, on ${active} of ${distinct(drops.map(one => one.node))} nodes, ${lasted}`,
    });
    const cut = paths.filter(path => path.expected_cut);
    const crossed = sum(cut, path => path.received),
      sent = sum(cut, path => path.sent_in_window || path.sent);
    if (sent)
      points.push({
        good: crossed === 0,
        what: crossed ? 'Probes crossed the border' : 'Probes agree',
        detail: `${number(crossed)} of ${number(sent)} probes crossed the border`,
      });
  }
  const impairments = run.faults.filter(fault => fault.kind === 'impair');
  if (impairments.length) {
    const impaired = evidence.filter(one => one.treatment === 'impair');
    const packets = sum(impaired, one => one.impaired_packets),
      lost = sum(impaired, one => one.lost_packets);
    const met = impairments.every(fault => isProven(run, fault));
    const { good, detail } = measured(run);
    points.push({
      good: met ? good : goesOn ? null : false,
      what: !met
        ? `The impairment is not proven${goesOn ? ' yet' : ''}`
        : good
          ? 'The network was as bad as asked for'
          : good === null
            ? 'Not all of the impairment was measured'
            : 'The network was not as asked for',
      detail: `${number(packets)} packets met the impairment${lost ? `, ${number(lost)} of them lost` : ''}; ${detail}`,
    });
  }
  if (processes.length) {
    const failed = processes.filter(one => one.error || one.done_mono_ns === null);
    points.push({
      good: !failed.length,
      what: failed.length ? 'Not every step worked' : 'Every process step was done',
      detail: `${processes.length - failed.length} of ${processes.length} steps on ${distinct(processes.map(one => one.node))} nodes`,
    });
  }
  const watched = nodes.filter(node => !node.agentless);
  const taken = watched.filter(node => node.dumps_taken);
  const same = taken.filter(node => node.dumps_equal).length;
  const after = paths.filter(path => path.stage === 'after' && path.sent > 0);
  const open = after.filter(path => path.received > 0).length;
  const left = watched.filter(node => node.left).map(node => node.name);
  const unknown = watched.filter(node => !node.dumps_taken).map(node => node.name);
  const changed = same < taken.length || open < after.length;
  const probed = after.length ? `, ${open} of ${after.length} probed paths open` : '';
  points.push({
    good: changed ? false : unknown.length || !taken.length ? null : true,
    what: !taken.length
      ? `What is left was not looked at${goesOn ? ' yet' : ''}`
      : left.length
        ? `Something of zonequake’s is left on ${left.join(', ')}`
        : changed
          ? 'Not every node’s network is as before'
          : unknown.length
            ? `Whether the network is as before is not known of ${plain(run.names(unknown))}`
            : 'Every node’s network is as before',
    detail: taken.length
      ? `network settings identical on ${same} of ${watched.length} nodes${probed}`
      : 'no node’s network settings were compared',
  });
  return points;
}

export const proof = (run: Run) =>
  h(
    'ul',
    { class: 'proof', 'aria-label': 'Proof' },
    ...points(run).map(({ good, what, detail }) =>
      h('li', { class: good === null ? 'open' : good ? 'ok' : 'no' }, h('b', {}, what), detail),
    ),
  );

// Places that all faults treat alike, as in the terminal's report: zones, or nodes where a zone is divided.
function places(run: Run): Map<string, string> {
  const names = new Map<string, string>();
  for (const zone of run.zones) {
    const nodes = run.document.nodes.filter(node => node.zone === zone);
    const groups = distinct(nodes.map(node => node.group));
    for (const node of nodes) {
      const alike = nodes.filter(other => other.group === node.group).map(other => other.name);
      names.set(
        node.name,
        groups === 1 ? zone : alike.length > 2 ? `${alike[0]} +${alike.length - 1}` : alike.join(' '),
      );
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
  if (cut.length === paths.length) return { style: 'shut', words: 'cut' };
  const open = paths
    .filter(path => path.received > 0)
    .map(path => path.rtt_p50_ns / 1e6)
    .sort((a, b) => a - b);
  if (!open.length) return { style: 'leak', words: 'lost' };
  const middle = open[open.length >> 1];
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
// "“first”", or "“first”, part 1 of 2" where what the plan does changes within the phase.
function phaseIn(stage: string): string {
  const [, phase, part] = /^during:([^]*?)(?: (\d+ of \d+))?$/.exec(stage)!;
  return `“${phase}”${part ? `, part ${part}` : ''}`;
}

// Who reached whom, in the order of time. Stretches of faults in which all looks the same are one picture.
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
  const alone = found.filter(one => isDuring(one.stages[0])).length === 1;
  return found.map(({ stages, between }) => {
    if (!isDuring(stages[0])) return { title: upper(stages[0]), between };
    return { title: `During ${alone ? `the ${run.noun}` : list(stages.map(phaseIn)).join('')}`, between };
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
      h('thead', {}, h('tr', {}, h('td'), ...names.map(name => head(name, 'col')))),
      h(
        'tbody',
        {},
        ...names.map(from => h('tr', {}, head(from, 'row'), ...names.map(to => cell(between(from, to), from, to)))),
      ),
    ),
  );
  return h(
    'section',
    { class: names.length > 4 ? 'reach broad' : 'reach', 'aria-labelledby': 'h-reach' },
    h('h2', { id: 'h-reach' }, 'Who reached whom'),
    h('div', { class: 'matrix' }, ...tables),
    h('p', { class: 'hint' }, 'Milliseconds there and back, from the row’s zone to the column’s. A dot: not probed.'),
  );
}

export function nodeTable(run: Run): HTMLElement {
  const { evidence, nodes } = run.document;
  const impairs = evidence.some(one => one.impaired_packets > 0);
  const rows = nodes.map(node => {
    const own = evidence.filter(one => one.node === node.name);
    const after = node.agentless
      ? 'no agent there'
      : !node.dumps_taken
        ? 'not looked at'
        : node.dumps_equal
          ? 'as before'
          : 'changed';
    return h(
      'tr',
      {},
      h('th', { scope: 'row', class: 't' + tint(node.zone) }, node.name),
      h('td', {}, node.zone),
      h('td', {}, node.roles.replaceAll(',', ', ').replaceAll('  ', ' ')),
      h('td', {}, node.addresses.split(/[ ,]+/)[0]),
      h('td', { class: 'num' }, number(sum(own, one => one.dropped_packets))),
      impairs && h('td', { class: 'num' }, number(sum(own, one => one.impaired_packets))),
      h(
        'td',
        { class: after === 'changed' ? 'bad' : '' },
        after,
        node.difference.length > 0 &&
          h('details', {}, h('summary', {}, 'what'), h('pre', {}, node.difference.join('\n'))),
      ),
      h(
        'td',
        { class: 'num' },
        node.agentless
          ? ''
          : span(node.clock_uncertainty_ns / 1e9).replace(
              /^0 ms/,
              `${number(Number((node.clock_uncertainty_ns / 1e6).toFixed(1)))} ms`,
            ),
      ),
    );
  });
  const shown = 40;
  if (rows.length > shown) {
    const rest = rows.splice(shown);
    const button = h('button', { type: 'button' }, `Show ${rest.length} more nodes`);
    const line = h('tr', {}, h('td', { colspan: 8 }, button));
    button.onclick = () => line.replaceWith(...rest);
    rows.push(line);
  }
  const heads = [
    'node',
    'zone',
    'roles',
    'address',
    'packets dropped',
    impairs && 'packets impaired',
    'network afterwards',
    'times exact to',
  ].filter(Boolean) as string[];
  return h(
    'section',
    { 'aria-labelledby': 'h-nodes' },
    h('h2', { id: 'h-nodes' }, 'What each node did, and that nothing is left'),
    h(
      'div',
      { class: 'scroll', tabindex: 0, role: 'region', 'aria-label': 'Nodes' },
      h(
        'table',
        { class: 'rows' },
        h(
          'thead',
          {},
          h(
            'tr',
            {},
            ...heads.map(head => h('th', { scope: 'col', class: /packets|times/.test(head) ? 'num' : '' }, head)),
          ),
        ),
        h('tbody', {}, ...rows),
      ),
    ),
  );
}
