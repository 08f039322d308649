// The part of the story that numbers tell: writes, probes, the user's own service, and the machine itself.
import type { Path } from './data';
import { longest, ownSignals, silences } from './facts';
import { kCountedEach, length, sum, type Span } from './line';
import type { Rich, Run } from './model';
import { isCutOff } from './proof';
import { strong, type Sentence, type Story } from './story';
import { list, number, span } from './words';

export function writes({ run, sentences, findings }: Story) {
  const counters = (signal: string, nodes: string[]) =>
    run.series(signal, labels => nodes.includes(labels.node)).map(one => one.line.known);
  const all = [...run.nodes.keys()];
  const { spared } = run;
  const acknowledged = sum(counters('write.acknowledged', spared));
  if (acknowledged.t.length < 2) return;
  const losses = counters('write.lost', all).filter(line => line.t.length);
  const lost = sum(losses).at(run.end);
  // From each acknowledgement to the next, or to the end of the fault, until which writes are tried.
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
    : ['Writes went on in ', ...place, `, never more than ${span(length(worst))} apart`];
  const hit = all.filter(node => !spared.includes(node));
  const inside = sum(counters('write.acknowledged', hit));
  const last = inside.t.findLast((t, i) => t < run.heal && inside.v[i] > (inside.v[i - 1] ?? 0));
  if (last !== undefined) {
    // That is when it was counted: it came at some time since the count before.
    const until =
      Math.abs(last) <= kCountedEach
        ? 'stopped acknowledging at once, as far as a count each second tells'
        : `acknowledged its last ${run.when(last)}, or up to a second earlier`;
    const off = isCutOff(run, hit) ? ', cut off,' : '';
    text.push('; ', ...run.place(hit), `${off} ${last < run.heal - 3 ? until : 'went on acknowledging'}`);
  }
  if (losses.length)
    text.push('. Of all that were acknowledged, ', lost > 0 ? strong(`${number(lost)} were lost`) : 'none was lost');
  text.push('.');
  sentences.push({
    at: paused ? worst.from : 0.01,
    weight: lost > 0 ? 98 : paused ? 72 : 48,
    bad: lost > 0,
    text,
  });
  if (lost > 0)
    findings.push({
      at: run.heal,
      weight: 99,
      bad: true,
      text: [
        strong(`${number(lost)} acknowledged writes were lost`),
        ': reading back after the heal did not find them.',
      ],
    });
}

// What an impairment did to probes.
export function network({ run, sentences }: Story) {
  const impaired = run.faults.filter(fault => fault.kind === 'impair');
  const between = ({ from, to }: Path) =>
    impaired.some(
      ({ hit, others }) => (hit.includes(from) && others.includes(to)) || (hit.includes(to) && others.includes(from)),
    );
  const paths = run.document.paths.filter(path => !path.expected_cut && path.received > 0 && between(path));
  const during = paths.filter(path => path.stage.startsWith('during')),
    before = paths.filter(path => path.stage === 'before');
  if (!during.length || !before.length) return;
  const slowest = (some: Path[]) => Math.max(...some.map(path => path.rtt_p50_ns)) / 1e6;
  const total = (key: 'sent' | 'received') => during.reduce((all, path) => all + path[key], 0);
  const lost = Math.max(0, 1 - total('received') / total('sent'));
  const trips = `Round trips there took ${number(slowest(during))} ms instead of ${number(slowest(before))} ms`;
  const losses = lost > 0.001 ? `, and ${number(lost * 100)} % of the probes were lost` : '';
  sentences.push({ at: impaired[0].from + 0.01, weight: 58, text: [`${trips}${losses}.`] });
}

export function ownService({ run, sentences, findings }: Story) {
  const bad = ownSignals(run)
    .filter(one => one.yesOrNo)
    .map(one => ({ ...one, spans: one.line.spans(v => v === 0, run.start, run.end) }))
    .filter(one => one.spans.length);
  const tell = (some: typeof bad, when: string): Sentence => {
    const all = some.flatMap(one => one.spans).sort((a, b) => a.from - b.from);
    const names = some.length > 4 ? `${some.length} signals` : list(some.map(one => one.name)).join('');
    return {
      at: all[0].from,
      weight: 85,
      text: [
        strong(`Your own service was not good${when}`),
        `: ${names}, first ${run.when(all[0].from)}, for up to ${span(longest(all))}.`,
      ],
      look: { from: all[0].from - 3, until: all.at(-1)!.until + 3 },
    };
  };
  if (bad.length) sentences.push(tell(bad, ''));
  // Nobody knows where the service stands and what it needs: any fault may explain it, whoever asks.
  const unexplained = bad
    .map(one => ({ ...one, spans: one.spans.filter(when => !run.isExplained(when, one.late)) }))
    .filter(one => one.spans.length);
  if (unexplained.length && run.faults.length)
    findings.push({ ...tell(unexplained, ' while no fault was in force'), bad: true });
  const lost = bad.filter(one => one.line.at(run.end - 0.01) === 0);
  if (lost.length && run.hasEnd) findings.push({ ...tell(lost, ', and still not at the end'), bad: true });
}

// The checks' rows of the timeline in words: their name, when they were not good, when silent, and their numbers.
export function ownInWords(run: Run): string[][] {
  const times = (spans: Span[]) => {
    const first = spans.slice(0, 5).map(one => `${run.when(one.from)} for ${span(length(one))}`);
    return [...first, ...(spans.length > 5 ? [`${spans.length - 5} times more`] : [])].join('; ') || 'never';
  };
  const quiet = silences(run);
  const asked = ownSignals(run).flatMap(({ name, line, yesOrNo }) => {
    if (yesOrNo) {
      const silent = quiet.find(one => one.name === name)?.spans ?? [];
      const known = line.values(run.start, run.end).length > 0;
      return [[name, known ? times(line.spans(v => v === 0, run.start, run.end)) : 'not known', times(silent), '']];
    }
    const values = line.values(run.start, run.end);
    const [least, most] = values.reduce(([a, b], v) => [Math.min(a, v), Math.max(b, v)], [Infinity, -Infinity]);
    return values.length ? [[name, '', '', `${number(least)} to ${number(most)}`]] : [];
  });
  const others = quiet.filter(one => !asked.some(([name]) => name === one.name));
  return [...asked, ...others.map(one => [one.name, 'not known', times(one.spans), ''])];
}

// Silence is no good news.
export function silence({ run, findings }: Story) {
  const alike = new Map<string, string[]>(); // "for 7 s (connection refused)": names
  for (const { name, spans, why } of silences(run)) {
    const total = spans.reduce((sum, one) => sum + length(one), 0);
    const long = total > run.end - run.start - 1 ? 'for the whole run' : `for ${span(total)}`;
    const key = long + (why && ` (${why})`);
    alike.set(key, [...(alike.get(key) ?? []), name]);
  }
  if (!alike.size) return;
  const all = silences(run).flatMap(one => one.spans);
  const parts = [...alike].map(([how, names]) => `${list(names).join('')} ${how}`);
  findings.push({
    at: Math.min(...all.map(one => one.from)),
    weight: 88,
    look: { from: Math.min(...all.map(one => one.from)) - 3, until: Math.max(...all.map(one => one.until)) + 3 },
    text: [strong('Nobody knows how your own service was'), ` while its checks were silent: ${parts.join('; ')}.`],
  });
}

// The nodes of a testbed share a machine: what came late may be its fault.
export function theMachine({ run, findings }: Story) {
  const wait = run.series('testbed.cpu_wait')[0]?.line;
  if (!wait) return;
  const busy: Span[] = [];
  for (let i = 1; i < wait.t.length; i++) {
    const took = wait.t[i] - wait.t[i - 1],
      waited = wait.v[i] - wait.v[i - 1];
    if (!(waited > took / 2)) continue;
    const last = busy.at(-1);
    if (last && wait.t[i - 1] - last.until < 5) last.until = wait.t[i];
    else busy.push({ from: wait.t[i - 1], until: wait.t[i] });
  }
  const total = busy.reduce((sum, one) => sum + length(one), 0);
  if (total > 5)
    findings.push({
      at: busy[0].from,
      weight: 40,
      look: { from: busy[0].from - 5, until: busy.at(-1)!.until + 5 },
      text: [
        strong('The machine of this testbed was short of CPU'),
        ` for ${span(total)} in all, first ${run.when(busy[0].from)}: what came late then may be its fault, not the cluster's.`,
      ],
    });
}
