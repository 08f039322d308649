// The site's index: lists, the matrix of versions and the form to compare. The URL's fragment has the view and its
// filters, like "#runs?verdict=failed", so that it can be shared and needs no server.
import { badge, h, headedTable, hintLine, paragraph, runLink, runsLink, warningLine } from './dom';
import { count, number } from './words';

type Pairs = Record<string, string>;
type Linked = { page: string; title: string; cluster: string; started: string };
export interface Index {
  format: 'zonequake-index';
  descriptions: [title: string, caveat: string, cluster: string, labels: Pairs, versions: Pairs][];
  runs: [id: number, startedMs: number, verdict: string, description: number][]; // newest first
  answers?: (Linked & { verdict: string })[];
  days: (Linked & { end: string; verdicts: string[] })[];
  explorations: (Linked & { trials: number })[];
}

const kFilters = ['cluster', 'experiment', 'caveat', 'verdict', 'label', 'version'] as const;
type Filter = (typeof kFilters)[number];
// A run with its values for each filter.
type Listed = Record<Filter, string[]> & { id: number; started: number };
type Choice = [Filter, string];
const kFilteredViews = ['runs', 'matrix']; // they share their filters
const kRows = 100; // at first, and with each "Show more"
const kColumns = 30;

const order = new Intl.Collator('en', { numeric: true }).compare;
const distinct = (values: string[]) => [...new Set(values)].sort(order);
const keyOf = (pair: string) => pair.slice(0, pair.indexOf('='));
const ofSystems = (run: Listed) => run.version.filter(pair => !pair.startsWith('agent'));
const time = (at: number | string) =>
  h('td', { class: 'hint' }, new Date(at).toISOString().slice(0, 16).replace('T', ' '));
const options = (values: string[], chosen = '') =>
  values.map(value => h('option', { value, selected: value === chosen }, value));

function listed({ descriptions, runs }: Index): Listed[] {
  const pairs = (all: Pairs) => Object.entries(all).map(pair => pair.join('='));
  const shared = descriptions.map(([title, caveat, cluster, labels, versions]) => ({
    experiment: [title],
    caveat: caveat ? [caveat] : [],
    cluster: [cluster],
    label: pairs(labels),
    version: pairs(versions),
  }));
  return runs.map(([id, started, verdict, description]) => ({
    id,
    started,
    verdict: [verdict],
    ...shared[description],
  }));
}

// Puts each item into the group of each of its keys.
function groups<T>(items: T[], keys: (item: T) => string[]): Map<string, T[]> {
  const all = new Map<string, T[]>();
  for (const item of items) {
    for (const key of keys(item)) {
      if (!all.has(key)) all.set(key, []);
      all.get(key)!.push(item);
    }
  }
  return all;
}

// Counts each verdict, so that no summary can hide one. "failed" sorts before "passed".
function tally(verdicts: string[]): HTMLElement[] {
  const all = groups(verdicts, verdict => [verdict]);
  return distinct(verdicts).map(verdict => badge(verdict, `${number(all.get(verdict)!.length)} ${verdict}`));
}

// Renders a table's rows in portions, because a browser needs seconds for thousands.
function longTable<T>(
  style: string,
  heads: string[],
  items: T[],
  row: (item: T) => HTMLElement[],
  none: string,
): HTMLElement {
  if (!items.length) return paragraph(none);
  const table = headedTable(style, heads, []);
  const body = table.querySelector('tbody')!;
  const more = h('button', { type: 'button' }, 'Show more');
  const add = () => {
    const rows = items.slice(body.rows.length, body.rows.length + kRows).map(item => h('tr', {}, ...row(item)));
    body.append(...rows);
    more.hidden = body.rows.length === items.length;
    return rows[0];
  };
  more.onclick = () => add().querySelector('a')?.focus();
  add();
  return h('div', {}, h('div', { class: 'scroll' }, table), paragraph(more));
}

function runList(runs: Listed[]): HTMLElement {
  const row = (run: Listed) => [
    h('td', { class: 'hint' }, String(run.id)),
    h('td', {}, badge(run.verdict[0])),
    h('td', { class: 'long title' }, runLink(run.id, run.experiment[0])),
    h('td', { class: 'long' }, run.cluster[0]),
    h('td', { class: 'long pairs' }, ...ofSystems(run).map(pair => h('span', {}, pair.replace('=', ' ')))),
    h('td', { class: 'long pairs hint' }, ...run.label.map(pair => h('span', {}, pair))),
    time(run.started),
  ];
  const heads = ['run', 'verdict', 'experiment', 'cluster', 'versions', 'labels', 'started (UTC)'];
  return longTable('rows listing', heads, runs, row, 'No run matches.');
}

// `by` is the label whose values are the columns. By default they are the systems' versions.
function matrix(runs: Listed[], chosen: Choice[], by: string): HTMLElement {
  const columnsOf = (run: Listed) => (by ? run.label.filter(pair => keyOf(pair) === by) : ofSystems(run));
  const all = [...new Set(runs.flatMap(columnsOf))];
  const columns = all.slice(0, kColumns).sort(order);
  const shown = runs.filter(run => columnsOf(run).some(column => columns.includes(column)));
  const rows = [...groups(shown, run => run.experiment)].sort(([a], [b]) => order(a, b));
  const row = ([title, own]: (typeof rows)[0]) => {
    const cells = groups(own, columnsOf);
    const cell = (column: string) => {
      const verdicts = cells.get(column)?.map(run => run.verdict[0]);
      if (!verdicts) return h('td', { class: 'untried' }, 'not run');
      const choices: Choice[] = [...chosen, ['experiment', title], [by ? 'label' : 'version', column]];
      const link = runsLink(choices, ...tally(verdicts));
      return h('td', { class: verdicts.includes('failed') ? 'found' : 'tried' }, link);
    };
    return [h('th', { scope: 'row' }, title), ...columns.map(cell)];
  };
  const heads = ['experiment', ...columns.map(pair => pair.replace('=', ' '))];
  return h(
    'div',
    {},
    longTable('coverage', heads, rows, row, 'No run with a version matches.'),
    all.length > kColumns && warningLine(`Only the ${kColumns} most recently run of ${all.length} columns are shown.`),
    hintLine('A run with a known deviation or a documented weakness counts as passed; its page names them.'),
  );
}

function filtered(view: string, query: URLSearchParams, all: Listed[]): HTMLElement[] {
  const chosen = [...query].filter((pair): pair is Choice => kFilters.includes(pair[0] as Filter));
  const matching = (choices: Choice[]) =>
    all.filter(run => choices.every(([name, value]) => run[name].includes(value)));
  const select = (name: string, first: string, values: string[]) => {
    // A link can choose several labels at once.
    const value = distinct(query.getAll(name)).join(' and ');
    const input = h(
      'select',
      { id: name },
      h('option', { value: '' }, first),
      ...options(distinct(value ? [...values, value] : values), value),
    );
    input.onchange = () => {
      if (input.value) query.set(name, input.value);
      else query.delete(name);
      location.hash = `${view}?${query}`;
    };
    return h('div', {}, h('label', { for: name }, name), input);
  };
  const inputs = kFilters.map(name =>
    select(
      name,
      'all',
      matching(chosen.filter(([other]) => other !== name)).flatMap(run => run[name]),
    ),
  );
  const runs = matching(chosen);
  if (view === 'matrix')
    inputs.push(select('columns', 'versions', distinct(runs.flatMap(run => run.label)).map(keyOf)));
  return [
    h('div', { class: 'filters', role: 'search' }, ...inputs),
    h(
      'p',
      { class: 'tally', role: 'status' },
      h('b', {}, count(runs.length, 'run')),
      ...tally(runs.map(run => run.verdict[0])),
    ),
    view === 'matrix' ? matrix(runs, chosen, query.get('columns') ?? '') : runList(runs),
  ];
}

// `query` has what the user has typed before.
export function compareForm(query: URLSearchParams, runs: Listed[] = []): HTMLElement[] {
  const side = (name: string, text: string) => {
    const value = query.get(name) ?? '';
    const input = h('input', { id: name, name, value, list: 'groups', required: true, autocomplete: 'off' });
    return h('div', {}, h('label', { for: name }, text), input);
  };
  const form = h(
    'form',
    { class: 'filters', action: 'compare.html' },
    side('a', 'baseline'),
    side('b', 'candidate'),
    h('button', {}, 'Compare'),
  );
  // Going back then finds the form filled in.
  form.onsubmit = () => {
    const typed = [...form.querySelectorAll('input')].map(({ name, value }) => [name, value]);
    if (location.hash) history.replaceState(null, '', `#compare?${new URLSearchParams(typed)}`);
  };
  return [
    form,
    h('datalist', { id: 'groups' }, ...options(distinct(runs.flatMap(run => [...ofSystems(run), ...run.label])))),
    hintLine(
      'Select runs by label, version or cluster (release=7,cluster=staging), by number (12..21), ' +
        'by date (2026-12-01..2026-12-07), or with last:10.',
    ),
  ];
}

const comparingByCommand = () =>
  paragraph('To add a comparison, name two groups of runs: ', h('code', {}, 'zonequake report --format site A B'));

// Replaces the content of `into`. A filter that has the focus stays, or it would forget the letters typed so far.
function replaceAroundFocus(into: HTMLElement, content: HTMLElement[]) {
  const focused = document.activeElement;
  const bar = content.find(part => part.role === 'search');
  const twin = [...(bar?.querySelectorAll('select') ?? [])].find(({ id }) => id === focused?.id);
  if (!(focused instanceof HTMLSelectElement) || twin?.value !== focused.value) {
    into.replaceChildren(...content);
    if (focused?.id) document.getElementById(focused.id)?.focus();
    return;
  }
  const surround = (kept: Element, stale: Element, siblings: Element[]) => {
    for (const other of [...kept.parentElement!.children]) if (other !== kept) other.remove();
    kept.before(...siblings.slice(0, siblings.indexOf(stale)));
    kept.after(...siblings.slice(siblings.indexOf(stale) + 1));
  };
  surround(focused.parentElement!, twin.parentElement!, [...bar!.children]);
  surround(focused.closest('.filters')!, bar!, content);
}

function linkList<T extends Linked>(
  items: T[],
  head: string,
  cell: (item: T) => (Node | string)[],
  none: string,
): HTMLElement {
  const row = (item: T) => [
    h('td', { class: 'long title' }, h('a', { href: item.page }, item.title)),
    h('td', { class: 'long' }, item.cluster),
    h('td', { class: 'long pairs' }, ...cell(item)),
    time(item.started),
  ];
  return longTable(
    'rows listing',
    ['name', 'cluster', head, 'started (UTC)'],
    items.sort((a, b) => order(b.started, a.started)),
    row,
    none,
  );
}

export function showIndex(index: Index, served: boolean, into: HTMLElement) {
  const runs = listed(index);
  const content = (view: string, query: URLSearchParams): [string, ...HTMLElement[]] => {
    switch (view) {
      case 'matrix':
        return ['Verdicts by version', ...filtered(view, query, runs)];
      case 'compare':
        return ['Compare two groups of runs', ...(served ? compareForm(query, runs) : [comparingByCommand()])];
      case 'answers':
        return [
          'Answers of survive',
          linkList(index.answers ?? [], 'verdict', ({ verdict }) => [badge(verdict)], 'These results have no answer.'),
        ];
      case 'days':
        return [
          'Game days',
          linkList(
            index.days,
            'result',
            day => [h('span', {}, day.end), ...tally(day.verdicts)],
            'These results have no game day.',
          ),
        ];
      case 'explorations':
        return [
          'Explorations',
          linkList(
            index.explorations,
            'size',
            search => [count(search.trials, 'trial')],
            'These results have no exploration.',
          ),
        ];
      default:
        return ['Runs', ...filtered('runs', query, runs)];
    }
  };
  const show = () => {
    const [view, query] = (location.hash.slice(1) || 'runs').split('?');
    const [title, ...body] = content(view, new URLSearchParams(query));
    document.title = `${title} · zonequake`;
    replaceAroundFocus(into, [h('h1', {}, title), ...body]);
    for (const link of document.querySelectorAll<HTMLAnchorElement>('nav a')) {
      const [target] = link.hash.slice(1).split('?');
      link.ariaCurrent = target === view ? 'page' : null;
      if (kFilteredViews.includes(target))
        link.hash = query && kFilteredViews.includes(view) ? `${target}?${query}` : target;
    }
  };
  addEventListener('hashchange', show);
  show();
}
