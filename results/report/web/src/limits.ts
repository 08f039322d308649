// Renders the result of `zonequake explore limits`: for each kind of impairment, the share of runs that served.
import { h, headedTable, hintLine, listItem, paragraph, s, showPage, tableRow, tooltip } from './dom';
import { number, sentence, upper } from './words';

export interface Ladder {
  name: string;
  unit: string;
  text: string;
  points: { value: number; served: number; failed: number; undecided: number; runs: number[] }[]; // from mild to severe
  changes: { from: number; to: number; recovers: boolean }[];
  guide: { label: string; value: number; serves: boolean | null }[];
}

export interface Limits {
  format: 'zonequake-limits';
  cluster: string;
  system: string;
  between: string;
  criterion: string;
  ended: string;
  ladders: Ladder[];
  capacity?: { text: string; rates: { without: string; sustained: number | null; text: string }[] } | null;
}

// Returns a logarithmic axis in percent of the width. Zero, which has no logarithm, is left of all other values.
function logAxis(values: number[]) {
  const logs = values.filter(value => value > 0).map(Math.log10);
  if (!logs.length) logs.push(0);
  const hasZero = values.includes(0);
  const low = Math.min(...logs) - (hasZero ? 0.6 : 0.1);
  const high = Math.max(...logs) + 0.1;
  const place = (value: number) => 2 + (value > 0 ? (94 * (Math.log10(value) - low)) / (high - low) : 0);
  const ticks = [];
  for (let power = Math.floor(low); power <= high; power++)
    ticks.push(...(high - low > 3.2 ? [1] : high - low > 2 ? [1, 3] : [1, 2, 5]).map(digit => digit * 10 ** power));
  const visible = ticks.filter(tick => place(tick) > (hasZero ? 12 : 2) && place(tick) < 96);
  return { place, ticks: hasZero ? [0, ...visible] : visible };
}

const kAll = 36, kNone = 136, kUndecided = 162, kAxis = 178; // pixels from the top
const letter = (index: number) => String.fromCharCode(65 + index);

// Horizontal positions are percentages, so that the texts keep their size at any width.
function plot({ name, unit, text, points, changes, guide }: Ladder): HTMLElement {
  const { place, ticks } = logAxis([...points, ...guide].map(rung => rung.value));
  const x = (value: number) => `${place(value)}%`;
  const y = ({ served, failed }: Ladder['points'][0]) =>
    served + failed ? kNone + ((kAll - kNone) * served) / (served + failed) : kUndecided;
  const upright = (value: number, style: string) =>
    s('line', { class: style, x1: x(value), x2: x(value), y1: 20, y2: kAxis });
  const levels = { 'all served': kAll, 'none served': kNone, inconclusive: kUndecided };
  const picture = s(
    'svg',
    { role: 'img', 'aria-label': text, height: kAxis + 40 },
    ...changes.map(({ from, to, recovers }) => {
      const width = `${Math.abs(place(to) - place(from))}%`;
      return s('rect', {
        class: recovers ? 'serves' : 'fails',
        x: x(Math.min(from, to)),
        width,
        y: 20,
        height: kAxis - 20,
      });
    }),
    ...Object.entries(levels).flatMap(([label, at]) => [
      s('line', { x2: '100%', y1: at, y2: at }),
      s('text', { class: 'level', x: -6, y: at + 4 }, label),
    ]),
    ...ticks.flatMap(tick => [upright(tick, ''), s('text', { x: x(tick), y: kAxis + 15 }, number(tick))]),
    s('text', { x: '50%', y: kAxis + 35 }, `${unit === 'ms' ? 'RTT' : name.split(' ')[0]} in ${unit} (log scale)`),
    ...guide.flatMap(({ value }, i) => [upright(value, 'guide'), s('text', { x: x(value), y: 14 }, letter(i))]),
    ...points.map(rung =>
      s(
        'circle',
        { class: rung.failed ? 'fails' : rung.served ? 'serves' : '', cx: x(rung.value), cy: y(rung), r: 5 },
        tooltip(
          `${number(rung.value)} ${unit}: ${rung.served} served, ${rung.failed} failed, ${rung.undecided} inconclusive`,
        ),
      ),
    ),
  );
  return h('div', { class: 'plot' }, picture);
}

function ladderSection(ladder: Ladder): HTMLElement {
  const amount = (value: number) => `${number(value)} ${ladder.unit}`;
  const rows = ladder.points.map(({ value, served, failed, undecided, runs }) =>
    tableRow(...[amount(value), served, failed, undecided, runs.join(', ')].map(cell => h('td', {}, String(cell)))),
  );
  return h(
    'section',
    { class: 'ladder' },
    h('h2', {}, upper(ladder.name)),
    paragraph(sentence(ladder.text)),
    rows.length > 0 && plot(ladder),
    h(
      'ul',
      {},
      ...ladder.changes.map(({ from, to, recovers }) =>
        listItem(
          h('i', { class: recovers ? 'serves' : 'fails' }),
          `${recovers ? 'Serves again' : 'Stops serving'} between ${number(from)} and ${amount(to)}`,
        ),
      ),
      ...ladder.guide.map(({ label, value, serves }, i) =>
        listItem(
          h('i', {}, letter(i)),
          `DC/OS guide, ${label} (${amount(value)}): `,
          h(
            'b',
            { class: serves === false && 'bad' },
            serves === null ? 'unknown' : serves ? 'serves' : 'does not serve',
          ),
        ),
      ),
    ),
    h(
      'details',
      {},
      h('summary', { class: 'hint' }, 'Show the runs as a table'),
      h(
        'div',
        { class: 'scroll' },
        headedTable('rows', [ladder.name, 'served', 'failed', 'inconclusive', 'runs'], rows),
      ),
    ),
  );
}

function capacitySection({ text, rates }: NonNullable<Limits['capacity']>): HTMLElement {
  const rows = rates.map(({ without, sustained, text: limit }) =>
    tableRow(...[without || '-', sustained === null ? '-' : number(sustained), limit].map(cell => h('td', {}, cell))),
  );
  return h(
    'section',
    {},
    h('h2', {}, 'Spare capacity'),
    paragraph(`${text}.`),
    h('div', { class: 'scroll' }, headedTable('rows', ['without', 'sustains', 'limit'], rows)),
  );
}

export function showLimits(data: Limits, into: HTMLElement) {
  const title = `Limits of ${data.system} between ${data.between}`;
  showPage(
    into,
    { verdict: data.ended ? 'incomplete' : 'measured', failed: false, title, meta: [data.cluster], ended: data.ended },
    paragraph(sentence(data.criterion)),
    ...(data.capacity ? [capacitySection(data.capacity)] : []),
    hintLine(
      'A dot is a tested value, and its height is the share of runs that served. ' +
        'Values between the dots were not tested.',
    ),
    ...data.ladders.map(ladderSection),
  );
}
