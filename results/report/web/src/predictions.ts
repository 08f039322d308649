// Each prediction in words, with what was measured against its bound.
import type { Verdict } from './data';
import { h } from './dom';
import type { Span } from './line';
import { kSameInstant, type Origin, type Run } from './model';
import { number, span, upper } from './words';

const kMarks: Record<string, [string, string]> = {
  confirmed: ['✓', 'as predicted'],
  refuted: ['✗', 'not as predicted'],
  inconclusive: ['?', 'could not be decided'],
  'known-deviation': ['≈', 'a known deviation'],
  found: ['✓', 'found out'],
};
// What a number should have been, by the comparison that was always or never to hold.
const kAlways: Record<string, string> = { '>=': 'at least ', '<=': 'at most ', '>': 'more than ', '<': 'less than ' };
const kNever: Record<string, string> = { '<': 'at least ', '>': 'at most ', '<=': 'more than ', '>=': 'less than ' };

interface Told {
  said: string;
  limit: string;
  used?: number; // share of the time that was allowed; 1: it was too late
}

// A known deviation is a prediction that did not come true either.
const failed = ({ verdict }: Verdict) => verdict === 'refuted' || verdict === 'known-deviation';

// What the times of a phase's predictions count from: the newest fault that is in force as the phase begins; else the
// first that begins in it; else the heal, if no fault is in force any more; else the newest fault before.
function zero({ faults }: Run, { from, until }: Span): Origin {
  const soon = from + kSameInstant;
  const begins = faults.flatMap(fault => fault.steps.map(step => step.at)).sort((a, b) => a - b);
  const faulty = faults.some(fault => fault.from < soon && fault.until > soon);
  const own = faulty
    ? begins.findLast(at => at < soon)
    : begins.find(at => at > from - kSameInstant && at < until - kSameInstant);
  const before = faults.filter(fault => fault.from < soon);
  if (own === undefined && before.length && before.every(fault => fault.until < soon))
    return { at: Math.max(...before.map(fault => fault.until)), healed: true };
  // In a phase before all faults they count from its begin.
  return { at: own ?? begins.findLast(at => at < from) ?? (until < kSameInstant ? from : 0), healed: false };
}

export function tell(run: Run, one: Verdict): Told {
  const phase = run.document.phases.find(({ name }) => name === one.during);
  const from = phase?.from_mono_ns ? run.seconds(phase.from_mono_ns) : 0;
  const until = phase?.until_mono_ns ? run.seconds(phase.until_mono_ns) : run.end;
  const start = zero(run, { from, until });
  if (one.unit === 's') {
    const { at, healed } = start;
    // What had to be before the fault counts from the phase.
    const late = one.bound !== null && from - at + one.bound <= 0 ? 0 : from - at;
    const most = one.bound === null ? '' : `at most ${span(late + one.bound)}`;
    if (one.measured === null) {
      const watched = one.watched ?? until - from;
      return failed(one)
        ? { said: `not in ${span(late + watched)}`, limit: most, used: 1 }
        : { said: 'not known', limit: most };
    }
    const atOnce = one.measured <= 0 && late < kSameInstant;
    const took = late + one.measured;
    return {
      said: atOnce
        ? 'at once'
        : took < 0
          ? `${span(took)} before the ${run.noun}`
          : healed
            ? run.afterHeal(took)
            : // What was so when its phase began came at any time before.
              `${one.measured <= 0 ? 'within' : 'after'} ${span(took)}`,
      limit: most,
      used: one.bound ? Math.max(0, Math.min(1, took / (late + one.bound))) : undefined,
    };
  }
  if (failed(one)) {
    const comparison =
      /(>=|<=|==|!=|>|<)(?!.*(>=|<=|==|!=|>|<))/.exec(one.predicted.replace(/\{[^}]*\}/g, ''))?.[1] ?? '';
    const words = one.predicted.startsWith('never') ? kNever : kAlways;
    const said =
      one.measured === null
        ? 'did not hold'
        : one.bound === null
          ? number(one.measured)
          : `${number(one.measured)}, not ${words[comparison] ?? ''}${number(one.bound)}`;
    if (one.at_mono_ns === null) return { said, limit: '' };
    const at = run.seconds(one.at_mono_ns);
    return { said, limit: run.when(at, at < 0 ? undefined : start) };
  }
  if (one.verdict === 'inconclusive') return { said: 'not known', limit: '' };
  return { said: phase ? `watched for ${span(until - from)}` : '', limit: '' };
}

// The time that something took, as a part of the time that it was allowed.
function bar(used: number): HTMLElement {
  const part = h('i', {});
  part.style.width = `${(used * 100).toFixed(1)}%`;
  return h('span', { class: 'bar', 'aria-hidden': 'true' }, part);
}

function line(run: Run, one: Verdict, open: boolean): HTMLElement {
  const [mark, meaning] = kMarks[one.verdict] ?? ['·', one.verdict];
  const { said, limit, used } = tell(run, one);
  const phase = run.document.phases.find(({ name }) => name === one.during);
  const began = phase?.from_mono_ns ? run.seconds(phase.from_mono_ns) : 0;
  const label = {
    refuted: 'Not as predicted: ',
    inconclusive: 'Undecided: ',
    'known-deviation': 'Not as predicted, as is known: ',
  }[one.verdict];
  return h(
    'li',
    { class: one.verdict },
    h(
      'details',
      { open },
      h(
        'summary',
        {},
        h(
          'span',
          { class: 'mark' },
          h('b', { 'aria-hidden': 'true' }, mark),
          h('span', { class: 'say' }, `${meaning}: `),
        ),
        h('span', { class: 'what' }, label && h('em', {}, label), upper(one.title || one.expectation)),
        h('span', { class: 'said' }, said),
        used !== undefined && bar(used),
        h('span', { class: used === undefined ? 'limit alone' : 'limit' }, limit),
      ),
      h(
        'div',
        { class: 'more' },
        one.page
          ? h('p', {}, 'The documentation under test says:')
          : h('p', {}, 'The documentation under test has no sentence of its own for this.'),
        one.page && h('blockquote', {}, one.page),
        h('p', {}, 'Checked: ', h('code', {}, one.predicted), one.during && ` during “${one.during}”`),
        h('p', {}, 'Seen: ', one.evidence),
        began < -0.05 && h('p', {}, `There, + counts from the beginning of “${one.during}”, ${run.when(began)}.`),
      ),
    ),
  );
}

export function predictions(run: Run): HTMLElement {
  const rank = ['refuted', 'inconclusive', 'known-deviation'];
  const order = ({ verdict }: Verdict) => (rank.includes(verdict) ? rank.indexOf(verdict) : rank.length);
  const sorted = run.document.verdicts
    .map((one, i) => ({ one, i }))
    .sort((a, b) => order(a.one) - order(b.one) || a.i - b.i);
  const timed = sorted.some(({ one }) => tell(run, one).used !== undefined);
  return h(
    'section',
    { 'aria-labelledby': 'h-pred' },
    h('h2', { id: 'h-pred' }, 'What was predicted'),
    h(
      'p',
      { class: 'hint' },
      timed && h('span', { class: 'legend' }, bar(0.4), 'the time it took, of the time allowed. '),
      h('span', { class: 'tip' }, 'Open a line for the documentation’s sentence and what was seen.'),
    ),
    sorted.length
      ? h('ul', { class: 'pred' }, ...sorted.map(({ one }, i) => line(run, one, i === 0 && one.verdict === 'refuted')))
      : h('p', {}, 'Nothing was judged.'),
  );
}

// "all 14 predictions came true"
export function score(run: Run): string {
  const { verdicts, run: record } = run.document;
  const of = (verdict: string) => verdicts.filter(one => one.verdict === verdict).length;
  const all = verdicts.length - of('found'), // which answers a question
    refuted = of('refuted'),
    open = of('inconclusive'),
    known = of('known-deviation'),
    confirmed = of('confirmed');
  if (record.verdict === 'running') return record.reason || 'it still goes on';
  if (record.verdict === 'invalid')
    return 'the fault or the cluster was not as planned: this says nothing about the predictions';
  const predictions = (n: number) =>
    all === 1 ? 'the prediction' : n === all ? `all ${all} predictions` : `${n} of ${all} predictions`;
  const parts = [];
  if (refuted) parts.push(`${predictions(refuted)} did not come true`);
  if (open) parts.push(`${predictions(open)} could not be decided`);
  if (!parts.length && confirmed) parts.push(`${predictions(confirmed)} came true`);
  if (known) parts.push(`${parts.length ? known : predictions(known)} did not come true, which is a known deviation`);
  if (record.verdict === 'inconclusive' && !open) parts.push('not everything about the run is proven');
  if (['aborted', 'interrupted'].includes(record.verdict)) parts.unshift('the run did not go on to its end');
  return parts.join('; ');
}

// Why the run has its verdict, unless that only names predictions, which have their marks.
export function reason({ verdict, document: { run } }: Run): string {
  return verdict === 'unfinished' || /^(refuted|inconclusive): /.test(run.reason) ? '' : run.reason;
}

// "Judged again under mine.toml: failed → passed", if the verdict came about so.
export function judgedAgain({ document: { events } }: Run): string {
  const { text } = events.findLast(({ kind }) => kind === 'judged') ?? { text: '' };
  return upper(text.replace(/ \(sha256 [^)]*\)/, '').replace('->', '→'));
}
