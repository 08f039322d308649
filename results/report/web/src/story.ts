// Words the summary of a run and the labels above its timeline. What the cluster did and what failed comes from the
// report model; this file only chooses what to show.
import type { Milestone } from './data';
import { label } from './done';
import { ownSignals } from './facts';
import { together } from './faults';
import { length, type Span } from './line';
import { plain, strong, type Rich, type Run } from './model';
import { wrongWriteTimes } from './services';
import { list, some, span, upper } from './words';

export interface Sentence {
  at: number;
  weight: number; // the sentences with the highest weights are shown
  text: Rich;
  bad?: boolean;
  look?: Span; // the time range that its "show" button zooms to
}

export interface Moment {
  at: number;
  label: string;
  kind: 'fault' | 'bad' | 'plain';
}

const kSentences = 4;
const kMostLabels = 6; // of faults, and of milestones

// Returns a milestone's sentence without its time, and its label if the timeline marks it.
function wording(run: Run, { kind, subject, nodes, events }: Milestone): { weight: number; text: Rich; flag?: string } {
  const names = run.names(nodes);
  const place = run.place(nodes);
  const instances = some(events, 'instance');
  switch (kind) {
    case 'elected':
      return { weight: 80, text: [...names, ` became the leader of ${subject}`], flag: `new leader ${nodes[0]}` };
    case 'deposed':
      return { weight: 60, text: [...names, ` stopped leading ${subject}`] };
    case 'scheduler-elected':
      return { weight: 50, text: [...names, ` became the leading scheduler of ${subject}`] };
    case 'scheduler-deposed':
      return { weight: 20, text: [...names, ` stopped leading the schedulers of ${subject}`] };
    case 'marked':
      return {
        weight: 55,
        text: [`${subject} marked `, ...place, ' unreachable'],
        flag: `${plain(place)} marked unreachable`,
      };
    case 'unmarked':
      return { weight: 30, text: [`${subject} no longer marked `, ...place, ' unreachable'] };
    case 'active':
      return { weight: 30, text: [`${subject} listed `, ...place, ' as active'] };
    case 'instance-started':
      return {
        weight: 70,
        text: [`${instances} of ${subject} started answering on `, ...names],
        flag: `${instances} started`,
      };
    case 'instance-stopped':
      return {
        weight: 75,
        text: [`${instances} of ${subject} stopped answering on `, ...names],
        flag: `${instances} stopped`,
      };
    case 'server-started':
      return { weight: 25, text: [`${subject} started listening on `, ...names] };
    case 'server-stopped':
      return { weight: 40, text: [`${subject} stopped listening on `, ...names] };
  }
}

function milestoneSentences(run: Run): Sentence[] {
  const repeats = new Map<string, number>();
  return run.document.milestones.map(milestone => {
    const { weight, text } = wording(run, milestone);
    const at = run.seconds(milestone.first_mono_ns);
    const last = run.seconds(milestone.last_mono_ns);
    const when = upper(run.when(at)) + (milestone.follows_gap ? ' or earlier' : '');
    // Repeats weigh less, so that many elections do not displace everything else.
    const turn = (repeats.get(milestone.kind) ?? 0) + 1;
    repeats.set(milestone.kind, turn);
    return {
      at,
      weight: weight / Math.sqrt(turn),
      text: [`${when}, `, ...text, last - at > 1 ? ` (the last time ${run.when(last)}).` : '.'],
      look: { from: at - 5, until: last + 10 },
    };
  });
}

// Returns the refuted expectations in time order.
function refutations(run: Run): { title: string; at: number }[] {
  const refuted = run.document.report.expectations.filter(result => result.verdict === 'refuted');
  return run.document.verdicts
    .filter(({ expectation }) => refuted.some(result => result.expectation === expectation))
    .map(({ title, at_mono_ns }) => ({ title, at: at_mono_ns === null ? run.end : run.seconds(at_mono_ns) }))
    .sort((a, b) => a.at - b.at);
}

function firstRefutation(run: Run): Sentence | undefined {
  const [first, ...others] = refutations(run);
  if (!first) return;
  const later = others.length ? `, and later ${some(others.length, 'other expectation')} did not` : '';
  const text = [
    strong(`${upper(run.when(first.at))}, an expectation failed`),
    `: “${first.title}” did not hold${later}.`,
  ];
  return { at: first.at, weight: 100, bad: true, text };
}

// An expectation about writes fails when they are read back, which may be long after they were made.
function wrongWrites(run: Run): Sentence | undefined {
  const times = run.services.flatMap(service => wrongWriteTimes(run, service)).sort((a, b) => a - b);
  if (!times.length) return;
  const text = [`${upper(run.when(times[0]))}, `, strong('the first write went wrong'), '.'];
  return { at: times[0], weight: 95, bad: true, text, look: { from: times[0] - 3, until: times.at(-1)! + 3 } };
}

function unhealthySignals(run: Run): Sentence | undefined {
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
      strong('Your own signals were unhealthy'),
      `: ${names}, first ${run.when(all[0].from)}, for up to ${span(Math.max(...all.map(length)))}.`,
    ],
    look: { from: all[0].from - 3, until: all.at(-1)!.until + 3 },
  };
}

// Returns the most important sentences in time order.
export function summary(run: Run): Sentence[] {
  const all = [firstRefutation(run), wrongWrites(run), unhealthySignals(run), ...milestoneSentences(run)];
  if (!run.services.length && run.signals.every(name => /^(net|testbed)\./.test(name)))
    all.push({ at: 0, weight: 1, text: ['Only the network was observed.'] });
  return all
    .filter(sentence => sentence !== undefined)
    .sort((a, b) => b.weight - a.weight)
    .slice(0, kSentences)
    .sort((a, b) => a.at - b.at)
    .map(sentence => ({ look: { from: sentence.at - 5, until: sentence.at + 10 }, ...sentence }));
}

// Returns the moments that the timeline marks, in time order.
export function moments(run: Run): Moment[] {
  const all: Moment[] = [];
  for (const fault of together(run.faults, [...run.nodes.keys()], Infinity).slice(0, kMostLabels))
    all.push({ at: fault.from, label: label(run, fault, true), kind: 'fault' });
  if (run.faults.length && run.heal < run.end)
    all.push({ at: run.heal, label: run.noun === 'partition' ? 'healed' : 'fault ended', kind: 'fault' });

  const flagged = run.document.milestones.flatMap((milestone): Moment[] => {
    const { flag } = wording(run, milestone);
    return flag ? [{ at: run.seconds(milestone.first_mono_ns), label: flag, kind: 'plain' }] : [];
  });
  all.push(...flagged.slice(0, kMostLabels));

  let previous = -Infinity;
  for (const { at } of refutations(run)) {
    if (at - previous > 1) all.push({ at, label: 'expectation failed', kind: 'bad' });
    previous = at;
  }
  return all.sort((a, b) => a.at - b.at);
}
