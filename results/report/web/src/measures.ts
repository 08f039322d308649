// Puts into words what the timeline draws of writes, path probes and the user's health checks.
import type { Path } from './data';
import { ownSignals, unseen } from './facts';
import { has } from './groups';
import { kCountedEach, length, sum, type Span } from './line';
import { strong, type Rich, type Run } from './model';
import { isCutOff } from './proof';
import type { Sentence } from './story';
import { list, number, span } from './words';

export function writes(run: Run): Sentence | undefined {
  const counters = (signal: string, nodes: string[]) =>
    run.series(signal, labels => has(nodes, labels.node)).map(series => series.line.known);
  const all = [...run.nodes.keys()];
  const { spared } = run;
  const acknowledged = sum(counters('write.acknowledged', spared));
  if (acknowledged.t.length < 2) return;
  // Collect the gaps between acknowledgements. Writes are attempted until the heal, so the last gap ends there.
  const gaps: Span[] = [];
  let before = run.start;
  acknowledged.t.forEach((t, i) => {
    if (i === 0 || acknowledged.v[i] <= acknowledged.v[i - 1] || t <= run.start) return;
    gaps.push({ from: before, until: Math.min(t, run.end) });
    before = t;
  });
  if (run.faults.length && before < run.heal) gaps.push({ from: before, until: run.heal });
  const [worst] = gaps.filter(gap => gap.until > 0).sort((a, b) => length(b) - length(a));
  if (!worst) return;
  const paused = length(worst) > 2;
  const place = run.place(spared);
  const text: Rich = paused
    ? [
        strong(`For ${span(length(worst))} no write was acknowledged`),
        ' in ',
        ...place,
        `, from ${span(Math.max(0, worst.from))} on`,
      ]
    : ['Writes continued in ', ...place, `, never more than ${span(length(worst))} apart`];
  const hit = all.filter(node => !has(spared, node));
  const inside = sum(counters('write.acknowledged', hit));
  const last = inside.t.findLast((t, i) => t < run.heal && inside.v[i] > (inside.v[i - 1] ?? 0));
  if (last !== undefined) {
    // The write happened at some time between this sample and the previous one.
    const until =
      Math.abs(last) <= kCountedEach
        ? 'stopped acknowledging within a second'
        : `acknowledged its last write ${run.when(last)}, or up to a second earlier`;
    const off = isCutOff(run, hit) ? ', partitioned,' : '';
    text.push('; ', ...run.place(hit), `${off} ${last < run.heal - 3 ? until : 'kept acknowledging writes'}`);
  }
  return { at: paused ? worst.from : 0.01, weight: paused ? 72 : 48, text: [...text, '.'] };
}

// Returns a sentence on the RTT and loss of the probes during an impairment.
export function network(run: Run): Sentence | undefined {
  const impaired = run.faults.filter(fault => fault.kind === 'impair');
  const crossing = run.document.paths.filter(path => run.isImpaired(path.from, path.to));
  const paths = crossing.filter(path => !path.expected_cut && path.received > 0);
  const during = paths.filter(path => path.stage.startsWith('during')),
    before = paths.filter(path => path.stage === 'before');
  if (!during.length || !before.length) return;
  const slowest = (some: Path[]) => Math.max(...some.map(path => path.rtt_p50_ns)) / 1e6;
  const total = (key: 'sent' | 'received') => during.reduce((all, path) => all + path[key], 0);
  const lost = Math.max(0, 1 - total('received') / total('sent'));
  const trips = `The RTT on those paths was ${number(slowest(during))} ms instead of ${number(slowest(before))} ms`;
  const losses = lost > 0.001 ? `, and ${number(lost * 100)} % of the probes were lost` : '';
  return { at: impaired[0].from + 0.01, weight: 58, text: [`${trips}${losses}.`] };
}

export function ownService(run: Run): Sentence | undefined {
  const bad = ownSignals(run)
    .filter(own => own.yesOrNo)
    .map(own => ({ ...own, spans: own.line.spans(v => v === 0, run.start, run.end) }))
    .filter(check => check.spans.length);
  if (!bad.length) return;
  const all = bad.flatMap(check => check.spans).sort((a, b) => a.from - b.from);
  const names = bad.length > 4 ? `${bad.length} signals` : list(bad.map(check => check.name)).join('');
  return {
    at: all[0].from,
    weight: 85,
    text: [
      strong('Your own service was unhealthy'),
      `: ${names}, first ${run.when(all[0].from)}, for up to ${span(Math.max(...all.map(length)))}.`,
    ],
    look: { from: all[0].from - 3, until: all.at(-1)!.until + 3 },
  };
}

// Returns a table row for each user-defined signal: its name, when it was unhealthy, when it had no data, and its
// range.
export function ownSignalRows(run: Run): string[][] {
  const times = (spans: Span[]) => {
    const first = spans.slice(0, 5).map(stretch => `${run.when(stretch.from)} for ${span(length(stretch))}`);
    return [...first, ...(spans.length > 5 ? [`${spans.length - 5} more times`] : [])].join('; ') || 'never';
  };
  return ownSignals(run).flatMap(({ name, line, yesOrNo }) => {
    const values = line.values(run.start, run.end);
    if (yesOrNo) {
      const unhealthy = values.length ? times(line.spans(v => v === 0, run.start, run.end)) : 'unknown';
      return [[name, unhealthy, times(unseen(run, line)), '']];
    }
    const [least, most] = values.reduce(([a, b], v) => [Math.min(a, v), Math.max(b, v)], [Infinity, -Infinity]);
    return values.length ? [[name, '', '', `${number(least)} to ${number(most)}`]] : [];
  });
}
