// Renders the result of `zonequake explore`: the findings, the coverage map, and what was not covered.
import type { Violation } from './data';
import { h, headedTable, hintLine, paragraph, runLink, runsLink, scrollRegion, showPage } from './dom';
import { witness } from './witness';
import { count, number, sentence, span } from './words';

const kStatuses = {
  proven: 'One occurrence proves it.',
  confirmed: 'It recurred in new runs, significantly more often than without the fault.',
  unconfirmed: 'There were too few runs to confirm it.',
  'not-reproduced': 'New runs did not confirm it.',
  'without-fault': 'It occurred only in trials without a fault.',
};

export interface Finding extends Pick<Violation, 'code' | 'class' | 'documented' | 'text' | 'witness'> {
  signature: string;
  status: keyof typeof kStatuses;
  first: { run: number; trial: string; number: number; seconds: number };
  seen_in: string[];
  new_in_logs?: string[];
  confirmation: { k: number; n: number; control_k: number; control_n: number; p: number } | null;
  // `low` and `high` bound the rate, from 0 to 1.
  reproducer: {
    trial: string;
    title: string;
    steps: number;
    k: number;
    n: number;
    low: number;
    high: number;
    file: string;
    text: string;
  } | null;
}

export interface Exploration {
  format: 'zonequake-exploration';
  name: string;
  cluster: string;
  system: string;
  versions: Record<string, string>;
  seconds: number;
  trials: number;
  controls: number;
  unusable: number;
  sequences: number;
  ended: string;
  findings: Finding[];
  coverage: {
    shapes: { name: string; title: string }[];
    kinds: string[];
    cells: { shape: string; kind: string; trials: number; signatures: string[] }[];
  };
  checked: string[];
  not_covered: string[];
}

const isDefect = (finding: Finding) =>
  ['proven', 'confirmed', 'without-fault'].includes(finding.status) && !finding.documented;
const codes = (names: string[]) => names.flatMap((name, i) => [i ? ', ' : '', h('code', {}, name)]);

function reproducer(
  { trial, title, steps, k, n, low, high, file, text }: NonNullable<Finding['reproducer']>,
  search: string,
) {
  const interval = `${Math.round(low * 100)} to ${Math.round(high * 100)}%`;
  const rate = `It occurred in ${k} of ${count(n, 'run')} (95% confidence interval: ${interval}).`;
  return h(
    'div',
    {},
    paragraph(
      h('b', {}, `Reproducer, ${count(steps, 'fault')}: `),
      `${title}. ${n ? rate : 'Its rate was not measured.'}`,
    ),
    text
      ? h('details', {}, h('summary', {}, h('code', {}, file || trial)), h('pre', { tabindex: 0 }, text))
      : paragraph(
          runsLink(
            [
              ['label', `explore=${search}`],
              ['label', `trial=${trial}`],
            ],
            'Its runs, each with the experiment file',
          ),
        ),
  );
}

function findingSection(finding: Finding, index: number, search: string): HTMLElement {
  const { first, confirmation: runs } = finding;
  return h(
    'article',
    { class: `look some ${isDefect(finding) ? '' : 'mild'}`, id: `finding-${index + 1}` },
    h('h3', {}, `${index + 1}. ${finding.text}`),
    hintLine(h('b', {}, finding.status.replace('-', ' ')), ` · ${finding.class} · `, h('code', {}, finding.signature)),
    finding.documented && paragraph(h('b', {}, 'Documented: '), finding.documented),
    ...(finding.new_in_logs ?? []).map(text => h('blockquote', { class: 'logged' }, text)),
    witness(finding.witness),
    paragraph(
      kStatuses[finding.status],
      runs &&
        ` With the fault: ${runs.k} of ${runs.n}; ` +
          `without: ${runs.control_k} of ${runs.control_n} (p = ${number(runs.p)}).`,
    ),
    finding.reproducer && reproducer(finding.reproducer, search),
    h(
      'details',
      { class: 'hint' },
      h(
        'summary',
        {},
        `First seen after ${span(first.seconds)}, in trial ${first.number} (`,
        runLink(first.run, `run ${first.run}`),
        '): ',
        ...codes([first.trial]),
      ),
      paragraph('Seen in ', ...codes(finding.seen_in), !finding.seen_in.length && 'control trials'),
    ),
  );
}

function coverage({ coverage: { shapes, kinds, cells }, findings }: Exploration): HTMLElement {
  const cell = (shape: string, kind: string) => {
    const found = cells.find(coverage => coverage.shape === shape && coverage.kind === kind);
    if (!found) return h('td', { 'aria-label': 'does not apply' });
    if (!found.trials) return h('td', { class: 'untried' }, 'not tried');
    const seen = findings.filter(finding => found.signatures.includes(finding.signature));
    const links = seen.flatMap(finding => {
      const n = findings.indexOf(finding) + 1;
      return [' ', h('a', { href: `#finding-${n}`, title: finding.signature }, `#${n}`)];
    });
    return h('td', { class: seen.some(isDefect) ? 'found' : 'tried' }, number(found.trials), ...links);
  };
  const rows = shapes.map(({ name, title }) =>
    h('tr', {}, h('th', { scope: 'row' }, title, ' ', h('code', {}, name)), ...kinds.map(kind => cell(name, kind))),
  );
  return scrollRegion('Coverage map', headedTable('coverage', ['shape', ...kinds], rows));
}

export function showExploration(data: Exploration, into: HTMLElement) {
  const { findings } = data;
  const defects = findings.filter(isDefect).length;
  const documented = findings.filter(finding => finding.documented).length;
  const open = findings.length - defects - documented;
  const counts = [
    findings.length && count(findings.length, 'finding'),
    documented && `${documented} documented`,
    open && `${open} not confirmed`,
  ];
  const nothing = data.coverage.cells.some(cell => cell.trials) ? 'nothing found' : 'no fault tried';
  const versions = Object.entries(data.versions).map(pair => pair.join(' '));
  showPage(
    into,
    {
      verdict: counts.filter(Boolean).join(', ') || nothing,
      failed: defects > 0,
      title: `Exploration of ${data.system} on ${data.cluster}`,
      meta: [data.name, ...versions, `took ${span(data.seconds)}`],
      ended: data.ended,
    },
    paragraph(
      `${count(data.trials, 'trial')}. Controls: ${data.controls}; ` +
        `sequences of faults: ${data.sequences}; unusable: ${data.unusable}.`,
    ),
    h('h2', {}, 'Findings'),
    ...findings.map((finding, i) => findingSection(finding, i, data.name)),
    !findings.length &&
      paragraph('No trial violated an invariant. Other faults, or the same ones with other timing, still can.'),
    h('h2', {}, 'Coverage'),
    hintLine(
      'A cell counts the trials that end with this fault, and links to their findings. An empty cell does not apply.',
    ),
    coverage(data),
    hintLine('Invariants checked: ', ...codes(data.checked), !data.checked.length && 'none'),
    h('h2', {}, 'Not covered'),
    h('ul', {}, ...data.not_covered.map(text => h('li', {}, sentence(text)))),
  );
}
