// Renders a comparison: each difference between versions, next to the runs that it is based on. With only one side, it
// renders a series of runs.
import { footer, h, hintLine, listItem, runLink, s, tint, tooltip, useZones, verdictLine, warningLine } from './dom';
import { count, list, number, upper } from './words';

export interface Difference {
  from: string;
  to: string;
  word: string;
  shift: number;
  low: number;
  high: number;
  level: number;
  at_least: { shift: boolean; low: boolean; high: boolean };
  within: number | null;
  more_runs: number;
}
interface OfSide {
  side: string;
  runs: number;
  unknown: number;
  not_within: number;
  median: number | null;
  least: number | null;
  most: number | null;
  values: { run: number; value: number | null; not_within: number | null; not_ended: boolean }[];
}
export interface Quantity {
  title: string;
  unit: string;
  definition: string;
  expectation: boolean;
  invariant?: boolean;
  limit: number | null;
  sides: OfSide[];
  differences: Difference[];
}
interface Experiment {
  title: string;
  caveat: string;
  sides: {
    side: string;
    runs: { id: number; verdict: string }[];
    left_out: { why: string; runs: number[] }[];
    setup_differences?: string[];
  }[];
  quantities: Quantity[];
  warnings: string[];
}
interface Failure {
  side: string;
  experiment: string;
  text: string;
  fails_run: boolean;
  compared?: boolean; // other sides have runs of its experiment too
  runs: number[];
  of: number;
}
// `zonequake compare --json` writes this.
export interface Comparison {
  format: 'zonequake-comparison';
  zonequake_version: string;
  sides: { side: string; argument: string }[];
  promise: string;
  doubts: string[];
  ended_by_limit: number;
  failures: Failure[];
  experiments: Experiment[];
  not_compared: { title: string; caveat: string; why: string }[];
}

const kWords = ['regression', 'improvement', 'same', 'no evidence', 'too few runs'];
const rank = (compared: { word: string }) => kWords.indexOf(compared.word);
const doubt = (difference: Difference) => (difference.word === 'same' ? kWords.length : rank(difference));
// Returns a quantity's most important difference. A series is the same only if all its steps are.
// A single side has none.
const telling = ({ differences }: Quantity): Difference | undefined =>
  [...differences].sort((a, b) => doubt(a) - doubt(b) || (b.within ?? 0) - (a.within ?? 0))[0];
const unit = (value: number, { unit }: Quantity) => `${number(value)}${unit && `\u00a0${unit}`}`;
const signed = (value: number) => (value > 0 ? '+' : value < 0 ? '−' : '') + number(Math.abs(value));

const isConstant = ({ sides, expectation }: Quantity) => {
  if (expectation && sides.some(side => side.unknown)) return false;
  const seen = new Set(
    sides.flatMap(side =>
      side.values.flatMap(sample => [sample.value, sample.not_within].filter(value => value !== null)),
    ),
  );
  return seen.size <= 1;
};

// Returns two to five round values that enclose the range.
function ticks(from: number, to: number): number[] {
  const least = (to - from || Math.abs(to) || 1) / 3;
  const step = [1, 2, 5, 10].map(n => n * 10 ** Math.floor(Math.log10(least))).find(size => size >= least)!;
  const first = Math.floor(from / step);
  const length = Math.max(2, Math.ceil(to / step) - first + 1);
  return Array.from({ length }, (_, i) => Number(((first + i) * step).toPrecision(12)));
}

// Draws a dot for each run and a bar for each side's median. Runs without the event are at the right edge.
function dots(quantity: Quantity): SVGElement {
  const width = 270,
    left = 14,
    right = width - 24,
    row = 13;
  const values = quantity.sides.flatMap(side => side.values.flatMap(sample => sample.value ?? []));
  const most = Math.max(...values, ...quantity.sides.map(side => side.median ?? 0)),
    least = Math.min(...values, most);
  const axis = ticks(least < most / 3 ? Math.min(0, least) : least, most);
  const x = (value: number) => left + 4 + ((value - axis[0]) / (axis.at(-1)! - axis[0])) * (right - left - 8);
  const bottom = quantity.sides.length * row + 3,
    height = bottom + 13;
  return s(
    'svg',
    { class: 'dots', viewBox: `0 0 ${width} ${height}`, width, height, 'aria-hidden': 'true' },
    ...axis.flatMap((tick, i) => [
      s('path', { d: `M${x(tick).toFixed(1)} 0V${bottom}`, class: 'ground' }),
      s(
        'text',
        { x: x(tick).toFixed(1), y: height - 2, class: 'scale' },
        `${tick} ${i + 1 < axis.length ? '' : quantity.unit}`.trim(),
      ),
    ]),
    ...quantity.sides.flatMap((side, i) => {
      const y = i * row + row / 2 + 1;
      const median = side.median === null || side.median > most ? null : x(side.median);
      return [
        s('path', { d: `M${left} ${y}H${right}`, class: 'ground' }),
        quantity.sides.length > 1 && s('text', { x: 0, y: y + 4, class: 't' + tint(side.side) }, side.side),
        ...side.values.map(sample =>
          sample.value !== null
            ? s(
                'circle',
                { cx: x(sample.value).toFixed(1), cy: y, r: 3, class: tint(side.side) },
                tooltip(`run ${sample.run}: ${sample.not_ended ? 'at least ' : ''}${unit(sample.value, quantity)}`),
              )
            : sample.not_within !== null
              ? s(
                  'path',
                  { d: `M${right + 3} ${y - 4}l7 4l-7 4z`, class: `never ${tint(side.side)}` },
                  tooltip(`run ${sample.run}: not within ${unit(sample.not_within, quantity)}`),
                )
              : null,
        ),
        median !== null && s('path', { d: `M${median.toFixed(1)} ${y - 6}v12`, class: `median ${tint(side.side)}` }),
      ];
    }),
  );
}

// Formats a side's median, or returns '' if the event did not happen in most runs.
const usual = ({ median }: OfSide, quantity: Quantity) =>
  median === null || (quantity.limit !== null && median >= quantity.limit) ? '' : unit(median, quantity);

function summary(side: OfSide, quantity: Quantity): (HTMLElement | string)[] {
  if (quantity.expectation)
    return [
      side.runs ? ` held in ${side.values.filter(sample => sample.value === 0).length} of ${side.runs}` : '',
      side.unknown ? `${side.runs ? ', ' : ' '}${side.unknown} unknown` : '',
    ];
  const parts = [usual(side, quantity)];
  if (side.not_within)
    parts.push(`${side.not_within} of ${side.runs} not within ${unit(quantity.limit ?? 0, quantity)}`);
  if (side.unknown) parts.push(`${side.unknown} unknown`);
  const { least, most } = side;
  const range = !side.not_within && least !== null && most !== null && least !== most;
  return [
    ` ${parts.filter(Boolean).join(', ') || 'unknown'} `,
    range ? h('small', {}, `${number(least)} to ${number(most)}`) : '',
  ];
}

// Renders the shift with its confidence interval, and the result.
function judged(quantity: Quantity, main: Difference): HTMLElement[] {
  const { shift, low, high, level, at_least, word } = main;
  const atLeast = (value: number, is: boolean) => `${is ? (value < 0 ? 'at most ' : 'at least ') : ''}${signed(value)}`;
  const sure = level < 0.95 ? ` (${Math.round(level * 100)} % confidence)` : '';
  const interval = low === high ? '' : `${atLeast(low, at_least.low)} to ${atLeast(high, at_least.high)}${sure}`;
  // With more than two sides, name the sides that differ.
  const series = quantity.sides.length > 2;
  const between = quantity.differences
    .filter(difference => series && rank(difference) < 2)
    .map(
      difference => `${difference.word === word ? '' : `${difference.word} `}${difference.from} to ${difference.to}`,
    );
  const more = word === 'too few runs' && main.more_runs ? `${main.more_runs} more runs per side needed` : '';
  const within = main.within === null ? '' : `within ${unit(main.within, quantity)}`;
  const size =
    quantity.expectation || (series && rank(main) > 1)
      ? []
      : [
          h('b', {}, atLeast(shift, at_least.shift), quantity.unit && `\u00a0${quantity.unit}`),
          h('small', {}, `${interval}${series ? ` (${main.from} to ${main.to})` : ''}`),
        ];
  return [
    h('span', { class: 'shift' }, ...size),
    h(
      'span',
      { class: 'word' },
      h('b', {}, within ? 'the same' : word),
      h('small', {}, between.join(', ') || within || more),
    ),
  ];
}

function line(quantity: Quantity): HTMLElement {
  const main = telling(quantity);
  const single = quantity.sides.length === 1;
  const sides = quantity.sides.map(side =>
    h('span', {}, !single && h('b', { class: tint(side.side) }, side.side), ...summary(side, quantity)),
  );
  return h(
    'li',
    { class: main?.word.replaceAll(' ', '-') },
    h('span', { class: 'what', title: quantity.definition }, titleOf(quantity)),
    quantity.expectation ? h('span', { class: 'no-dots' }) : dots(quantity),
    h('span', { class: 'values' }, ...sides),
    ...(main ? judged(quantity, main) : []),
  );
}

// An expectation's result and its time have the same title, so the result gets a prefix.
const titleOf = ({ title, expectation, invariant }: Quantity) =>
  expectation ? `${invariant ? 'Invariant' : 'Expectation'}: ${title}` : upper(title);

// Renders the column headings, which are hidden on narrow screens.
const heads = (compared: boolean) =>
  h(
    'li',
    { class: 'heads', 'aria-hidden': 'true' },
    ...['', 'each run', 'median and range', ...(compared ? ['difference', 'result'] : [])].map(head =>
      h('span', {}, head),
    ),
  );

// Renders " (runs 3, 7)".
const which = (ids: number[]) => [
  ids.length === 1 ? ' (run ' : ' (runs ',
  ...ids.flatMap((id, i) => [i ? ', ' : '', runLink(id)]),
  ')',
];

// Renders a text like "10 runs, 9 passed, 1 failed (run 7)".
function verdicts(runs: { id: number; verdict: string }[]) {
  const parts = [...new Set(runs.map(run => run.verdict))].flatMap(verdict => {
    const ids = runs.filter(run => run.verdict === verdict).map(run => run.id);
    return [`, ${ids.length} ${verdict}`, ...(verdict === 'passed' ? [] : which(ids))];
  });
  return [count(runs.length, 'run'), ...parts];
}

const failureItem = (failure: Failure, namesExperiment: boolean) =>
  h(
    'li',
    { class: failure.fails_run && 'fails' },
    h('strong', {}, `${failure.fails_run ? 'Failed' : 'Reported'} in ${failure.runs.length} of ${failure.of}: `),
    failure.text,
    h('small', {}, namesExperiment && ` ${failure.experiment}`, ...which(failure.runs)),
  );

const isCompared = ({ compared = true }: Failure) => compared;
const failureCount = (comparison: Comparison, side: string) =>
  comparison.failures.filter(failure => failure.side === side && failure.fails_run && isCompared(failure)).length;

function skippedItem(comparison: Comparison, { title, why }: Comparison['not_compared'][0]): HTMLElement {
  const own = comparison.failures.filter(failure => !isCompared(failure) && failure.experiment === title);
  return listItem(`${title}: ${why}.`, own.length > 0 && h('ul', {}, ...own.map(each => failureItem(each, false))));
}

// Renders what fails in the compared experiments on each side.
function failures(comparison: Comparison): HTMLElement {
  const several = comparison.experiments.length + comparison.not_compared.length > 1;
  const item = (failure: Failure) => failureItem(failure, several);
  const boxes = comparison.sides.map(({ side, argument }) => {
    const own = comparison.failures.filter(failure => failure.side === side && isCompared(failure));
    const head = failureCount(comparison, side) ? count(failureCount(comparison, side), 'failure') : 'no failure found';
    return h(
      'div',
      {},
      h('h2', {}, h('b', { class: tint(side) }, argument), `: ${head}`),
      h('ul', {}, ...own.map(item)),
    );
  });
  return h('div', { class: 'failures' }, ...boxes.reverse());
}

const importance = (quantity: Quantity) => rank(telling(quantity) ?? { word: '' });
const best = (experiment: Experiment) => Math.min(...experiment.quantities.map(importance));

function experimentSection(experiment: Experiment, comparison: Comparison): HTMLElement {
  const single = comparison.sides.length === 1;
  const sides = experiment.sides.map(side => {
    const out = side.left_out.flatMap(({ why, runs }, i) => [
      i ? ', ' : '; excluded: ',
      `${runs.length} ${why}`,
      ...which(runs),
    ]);
    const { argument } = comparison.sides.find(other => other.side === side.side)!;
    return listItem(
      h('b', { class: tint(side.side) }, single ? argument : `${side.side} ${argument}`),
      ': ',
      ...verdicts(side.runs),
      ...out,
      side.setup_differences?.length ? `; with ${side.setup_differences.join(', ')}` : '',
    );
  });
  const compared = experiment.quantities.filter(quantity => telling(quantity) || single);
  const rows = compared.filter(quantity => !isConstant(quantity)).sort((a, b) => importance(a) - importance(b));
  const same = compared.filter(isConstant).map(quantity => {
    const { title, expectation, sides } = quantity;
    const value = sides.flatMap(side => side.values).find(sample => sample.value !== null)?.value;
    if (expectation) return `“${title}” ${value ? 'did not hold' : 'held'}`;
    return `“${title}”: ${value === undefined || value === null ? 'not in time' : unit(value, quantity)}`;
  });
  return h(
    'section',
    {},
    h('h2', {}, experiment.title),
    h('ul', { class: 'sides' }, ...sides),
    ...experiment.warnings.map(warning => warningLine(warning)),
    rows.length > 0 && h('ul', { class: single ? 'changes single' : 'changes' }, heads(!single), ...rows.map(line)),
    same.length > 0 && hintLine(`The same in all runs: ${same.join('; ')}.`),
  );
}

// Returns the differences to count for a quantity: all significant ones, or else the most important one.
const counted = (quantity: Quantity) => {
  const changed = quantity.differences.filter(difference => rank(difference) < 2);
  return changed.length ? changed : [telling(quantity)];
};

// Lists the regressions or the improvements, such as "Worse: the old leader stepped down: 10.9 s instead of 1.5 s".
function changes(comparison: Comparison, word: string): HTMLElement[] {
  return comparison.experiments.flatMap(({ title, quantities }) =>
    quantities.flatMap(quantity =>
      counted(quantity).flatMap(main => {
        if (main?.word !== word) return [];
        const [from, to] = [main.from, main.to].map(name => {
          const side = quantity.sides.find(side => side.side === name)!;
          const text = quantity.expectation ? summary(side, quantity)[0] : usual(side, quantity) || 'not in time';
          return h('b', { class: tint(name) }, String(text).trim());
        });
        const sides = comparison.sides.length > 2 ? ` (${main.from} to ${main.to})` : '';
        const where = comparison.experiments.length > 1 ? ` (${title})` : '';
        const bad = main.word === 'regression';
        return h(
          'li',
          { class: bad ? 'bad' : '' },
          h('strong', {}, bad ? 'Worse: ' : 'Better: '),
          `${quantity.title}: `,
          to,
          ' instead of ',
          from,
          sides,
          where,
        );
      }),
    ),
  );
}

export function showComparison(comparison: Comparison, into: HTMLElement) {
  useZones(comparison.sides.map(side => side.side));
  const quantities = comparison.experiments.flatMap(experiment => experiment.quantities);
  const all = quantities.filter(quantity => !isConstant(quantity)).flatMap(counted);
  const many = (word: string) => all.filter(difference => difference?.word === word).length;
  const regressions = many('regression'),
    improvements = many('improvement');
  const single = comparison.sides.length === 1;
  const runs = comparison.experiments.flatMap(experiment => experiment.sides.flatMap(side => side.runs));
  const passed = runs.filter(run => run.verdict === 'passed').length;
  // A run that abort_if or a guard ended is not measured, but counts as not passed.
  const tried = runs.length + comparison.ended_by_limit;
  const last = failureCount(comparison, comparison.sides.at(-1)!.side);
  const problems = [
    last && count(last, 'failure'),
    regressions && count(regressions, 'regression'),
  ].filter(Boolean);
  const answers: [unknown, string][] = [
    [single, `${passed} of ${tried} passed`],
    [problems.length, problems.join(', ')],
    [!comparison.experiments.length, 'nothing to compare'],
    [quantities.every(quantity => quantity.differences.every(({ more_runs }) => more_runs)), 'too few runs'],
    [comparison.doubts.length, 'not all could be compared'],
    [improvements, 'better'],
    [many('same') === all.length, 'the same'],
  ];
  const verdict = answers.find(([applies]) => applies)?.[1] ?? 'no evidence of a change';
  const bad = single ? tried > runs.length || runs.some(run => run.verdict === 'failed') : problems.length > 0;
  const counts = [
    [improvements, 'improved'],
    [many('same'), 'the same'],
    [many('no evidence'), 'without evidence of a change'],
    [many('too few runs'), 'with too few runs'],
  ]
    .filter(([n]) => n)
    .map(([n, what]) => `${n} ${what}`);
  const sides = comparison.sides.map(({ side, argument }) => h('b', { class: tint(side) }, argument));
  const title = single
    ? [`${tried} runs: `, ...sides]
    : sides.length === 2
      ? [sides[1], ' compared with ', sides[0]]
      : sides.flatMap((side, i) => (i ? [' → ', side] : side));
  document.title = `${verdict}: ${title.map(part => (typeof part === 'string' ? part : part.textContent)).join('')}`;
  into.className = `comparison ${bad ? 'failed' : 'passed'}`;
  const significant = [...changes(comparison, 'regression'), ...changes(comparison, 'improvement')];
  const order = [...comparison.experiments].sort((a, b) => best(a) - best(b));
  into.replaceChildren(
    h(
      'header',
      {},
      verdictLine(verdict, h('b', { class: 'score' }, list(counts).join(''))),
      h('h1', {}, ...title),
      comparison.failures.some(isCompared) && failures(comparison),
      significant.length > 0 && h('ul', { class: 'story' }, ...significant),
      ...comparison.doubts.map(doubt => warningLine(doubt)),
      hintLine(
        `A dot is a run, and a bar is the median. ` +
          `An arrow at the right edge is a run in which the event did not happen in time. `,
        !single &&
          `A difference is the median over all pairs of runs, with its 95 % confidence interval. ${comparison.promise}`,
      ),
    ),
    ...order.map(experiment => experimentSection(experiment, comparison)),
    (comparison.not_compared.length > 0 &&
      h(
        'section',
        {},
        h('h2', {}, single ? 'Excluded' : 'Not compared'),
        h('ul', {}, ...comparison.not_compared.map(skipped => skippedItem(comparison, skipped))),
      )) ||
      '',
    footer(`zonequake ${comparison.zonequake_version}`),
  );
}
