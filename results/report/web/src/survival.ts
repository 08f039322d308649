// Renders the answer of `zonequake survive`. The file also has the page of each run, which `?run=ID` shows.
import type { Document, Service } from './data';
import { marksSuspect, runDependencies } from './dependencies';
import { diagnoses } from './diagnosis';
import { h, headedTable, hintLine, listItem, paragraph, s, scrollRegion, showPage, tableRow, useZones, warningLine } from './dom';
import { Run } from './model';
import { showRun } from './page';
import { span, upper } from './words';

type Cell = { column: string; text: string; missed: boolean };

// See results/compare/release_text.h.
interface ReleaseCheck {
  headline: string;
  sections: { title: string; lines: string[] }[];
}

export interface Survival {
  format: 'zonequake-survival';
  verdict: string;
  headline: string;
  cluster: string;
  level: string;
  ended: string;
  doubts?: string[];
  baseline?: ReleaseCheck;
  risks?: string[];
  declarations?: string;
  scope?: { lines: string[] };
  tables: { heading: string; rows: Cell[][]; notes?: string[] }[];
  runs: { place: string; title?: string; run: number | null; verdict: string | null; notes: string[]; proof: string }[];
  fixes?: { table: Survival['tables'][0]; text: { word: string; headline: string; changes: string[]; file: string } }[];
  faults?: string[];
  explained?: { run: number; title: string }[]; // one run for each cause
  pages: Record<string, Document>; // by run
}

const kNumbers = /^failed/; // the titles of columns that are aligned to the right
const kMostPlots = 6; // with more services, only those that missed their objective are plotted
const kPlot = 40; // pixels of a step in which all requests failed
const kLeastBar = 4; // keeps a single failure visible

function table({ heading, rows, notes = [] }: Survival['tables'][0]): HTMLElement {
  const heads = rows[0].map(({ column }) => column);
  const row = ([subject, ...others]: Cell[]) =>
    tableRow(
      h('th', { scope: 'row' }, subject.text),
      ...others.map(({ column, text, missed }) =>
        h('td', { class: kNumbers.test(column) ? 'num' : missed && 'missed' }, text),
      ),
    );
  const body = headedTable('rows stacked', heads, rows.map(row), kNumbers);
  const hints = notes.map(note => hintLine(note));
  return h('div', { class: 'service' }, paragraph(`${heading}.`), scrollRegion(heading, body), ...hints);
}

function fixSection({ table: results, text }: NonNullable<Survival['fixes']>[0]): HTMLElement {
  return h(
    'section',
    {},
    h('h2', {}, `${upper(text.word.toLowerCase())}: ${text.headline}`),
    h('ul', {}, ...text.changes.map(change => listItem(change))),
    results.rows.length > 0 && table(results),
    !!text.file && paragraph(text.file),
  );
}

function releaseSection({ headline, sections }: ReleaseCheck): HTMLElement {
  return h(
    'section',
    {},
    h('h2', {}, `Against the baseline: ${headline}`),
    ...sections.flatMap(({ title, lines }) => [paragraph(`${title}:`), h('ul', {}, ...lines.map(line => listItem(line)))]),
  );
}

// Returns the steps in which requests of the clients that count failed, with the failed share.
export function failedSteps(run: Run, { name, stages }: Service) {
  const sums = new Map<number, { length: number; failed: number; requests: number }>();
  for (const { zone, from_mono_ns, step_ns, steps } of run.traffic.filter(({ service }) => service === name)) {
    steps.forEach((step, i) => {
      const from = from_mono_ns + i * step_ns;
      const stage = stages.find(({ from_mono_ns, until_mono_ns }) => from_mono_ns <= from && from < until_mono_ns);
      if (!step || !stage || stage.lost_zones.includes(zone)) return;
      const { failed, requests } = sums.get(from) ?? { failed: 0, requests: 0 };
      sums.set(from, { length: step_ns, failed: failed + step[0], requests: requests + step[1] });
    });
  }
  return [...sums]
    .filter(([, { failed }]) => failed > 0)
    .map(([from, { length, failed, requests }]) => ({ from, length, share: failed / requests }));
}

// Horizontal positions are percentages, so that the texts keep their size at any width.
function outagePlot(run: Run, service: Service): HTMLElement {
  const { from_mono_ns: start, until_mono_ns: heal } = service.stages[0];
  const whole = service.stages.at(-1)!.until_mono_ns - start;
  const x = (ns: number) => `${(100 * ns) / whole}%`;
  const label = `Share of failed requests to ${service.name}`;
  const healed = `healed after ${span((heal - start) / 1e9)}`;
  const bars = failedSteps(run, service).map(({ from, length, share }) => {
    const height = Math.max(kLeastBar, share * kPlot);
    return s('rect', { x: x(from - start), width: x(length), y: kPlot - height, height });
  });
  const picture = s(
    'svg',
    { role: 'img', 'aria-label': label, height: kPlot + 18 },
    s('rect', { class: 'during', width: x(heal - start), height: kPlot }),
    ...bars,
    s('line', { x2: '100%', y1: kPlot, y2: kPlot }),
    s('text', { y: kPlot + 14 }, 'fault'),
    s('line', { x1: x(heal - start), x2: x(heal - start), y2: kPlot + 16 }),
    s('text', { x: x(heal - start), dx: -4, y: kPlot + 14, 'text-anchor': 'end' }, healed),
    s('text', { x: '100%', y: kPlot + 14, 'text-anchor': 'end' }, span(whole / 1e9)),
  );
  return h('div', { class: 'outage' }, hintLine(label), picture);
}

function runSection(data: Survival, step: Survival['runs'][0], title = `${upper(data.level)} ${step.place}`) {
  const { run: id, verdict, notes, proof } = step;
  const heading = h('h2', {}, `${title}: ${verdict ?? 'not run'}`);
  if (id === null) return h('section', {}, heading);
  const run = new Run(data.pages[id]);
  useZones(run.zones);
  const isPlotted = ({ stages }: Service) =>
    stages.some(({ outcome }) => run.services.length <= kMostPlots || outcome !== 'met');
  // The maps of the other runs would look much the same.
  const hasMap = run.document === Object.values(data.pages).find(marksSuspect);
  return h(
    'section',
    { class: 'service' },
    heading,
    ...run.services.filter(isPlotted).map(service => outagePlot(run, service)),
    ...diagnoses(run),
    notes.length > 0 && h('ul', {}, ...notes.map(note => listItem(note))),
    hintLine(proof),
    paragraph(h('a', { href: `?run=${id}` }, `Timeline and evidence of run ${id}`)),
    hasMap && runDependencies(run),
  );
}

// With several faults, only one run of each cause has a section, and all have a link.
function runSections(data: Survival): HTMLElement[] {
  if ((data.faults ?? []).length < 2) return data.runs.map(run => runSection(data, run));
  const explained = (data.explained ?? []).flatMap(({ run: id, title }) =>
    data.runs.filter(({ run, verdict }) => run === id && verdict !== 'passed').map(run => runSection(data, run, title)),
  );
  const links = data.runs
    .filter(({ run }) => run !== null)
    .map(({ run, title, verdict }) => h('li', {}, h('a', { href: `?run=${run}` }, upper(title!)), `: ${verdict}`));
  return [...explained, h('section', {}, h('h2', {}, 'All runs'), h('ul', {}, ...links))];
}

export function showSurvival(data: Survival, into: HTMLElement) {
  const page = data.pages[Number(new URLSearchParams(location.search).get('run'))];
  if (page) {
    showRun(new Run(page), into);
    into.prepend(paragraph(h('a', { href: '?' }, `All ${data.level}s`)));
    return;
  }
  const { verdict, headline, cluster, ended } = data;
  showPage(
    into,
    { verdict, failed: verdict === 'failed', title: headline, meta: [cluster], ended },
    ...(data.doubts ?? []).map(doubt => warningLine(`${doubt}.`)),
    ...data.tables.map(table),
    !!data.baseline && releaseSection(data.baseline),
    ...(data.risks ?? []).map(risk => warningLine(risk)),
    ...(data.fixes ?? []).map(fixSection),
    !!data.declarations && h('pre', {}, data.declarations),
    !!data.scope && h('section', {}, h('h2', {}, 'Scope'), h('ul', {}, ...data.scope.lines.map(line => listItem(line)))),
    ...runSections(data),
  );
}
