// Builds the rows of the timeline that show when a node or a zone was healthy.
import { tint } from './dom';
import { unseen, type NodeLine } from './facts';
import { groupBy, median } from './groups';
import { add, length, type Line, type Span } from './line';
import type { Run } from './model';
import type { Pen } from './pen';
import { band, kBar, kBaseline, kMostRows, type Row, type Section } from './row';
import { count, list, number } from './words';

const kOutliers = 6; // per signal of a large cluster

// Draws a healthy state as a thin line. An unhealthy state is a pale box if a fault can explain it, and a red box
// otherwise. The box is labelled with the first of `words` that fits.
export function state(
  run: Run,
  label: string,
  zone: string | undefined,
  line: Line,
  fine: (value: number) => boolean,
  words: string[],
  isFaulty: (when: Span) => boolean,
): Row {
  const good = line.spans(fine, run.start, run.end),
    wrong = line.spans(v => v === v && !fine(v), run.start, run.end);
  return {
    label,
    zone,
    height: kBar + 2,
    draw(pen, y) {
      for (const stretch of good) pen.bar(stretch, y + 7.5, 3, `fill ${tint(zone)}`);
      for (const stretch of wrong) {
        const hit = isFaulty(stretch);
        pen.bar(stretch, y + 1, kBar, hit ? `quiet ${tint(zone)}` : 'fill bad');
        pen.label(stretch, y + 1 + kBaseline, words, hit ? 'in' : 'inverse');
      }
    },
  };
}

export function withGaps(run: Run, line: Line, row: Row): Row {
  const gaps = unseen(run, line);
  const draw = (pen: Pen, y: number) => {
    row.draw(pen, y);
    for (const stretch of gaps) pen.label(stretch, y + 1 + kBaseline, ['no data'], 'soft');
  };
  return { ...row, draw };
}

export interface Member {
  name: string;
  zone?: string;
  line: Line;
  isFaulty(when: Span): boolean;
}

// Draws how many nodes of each zone were unhealthy, and then the outliers: nodes that were unhealthy without a fault,
// or healthy for a very different time than their zone's median.
export function byZone(run: Run, members: Member[], fine: (value: number) => boolean, words: string[]) {
  const isWrong = (value: number) => value === value && !fine(value);
  const notFine = ({ line }: Member) =>
    line.spans(fine, run.start, run.end).reduce((rest, stretch) => rest - length(stretch), run.end - run.start);
  const rows: Row[] = [];
  const outliers: (Member & { loud: boolean; off: number })[] = [];
  for (const [zone, all] of groupBy(members, member => member.zone)) {
    const wrong = add(all.map(member => member.line), value => Number(isWrong(value)));
    const say = (most: number) => `${number(most)}/${number(all.length)}`;
    const row = band(`zone ${zone}`, [wrong], say, zone, all.length);
    const usual = median(all.map(notFine));
    if (row.most > 0) rows.push({ ...row, caption: say(row.most) });
    for (const member of all) {
      const loud = !member.line.spans(isWrong, run.start, run.end).every(member.isFaulty);
      const off = Math.abs(notFine(member) - usual);
      if (loud || off > Math.max(2, usual / 2)) outliers.push({ ...member, loud, off });
    }
  }
  outliers.sort((a, b) => Number(b.loud) - Number(a.loud) || b.off - a.off);
  for (const { name, zone, line, isFaulty } of outliers.slice(0, kOutliers))
    rows.push(withGaps(run, line, state(run, name, zone, line, fine, words, isFaulty)));
  const gaps = members.filter(member => unseen(run, member.line).length).length;
  const hints = [
    rows.length
      ? 'the unhealthy share of each zone, and its peak'
      : gaps < members.length && `no problem on ${count(members.length - gaps, 'node')}`,
    outliers.length &&
      `then ${outliers.length > kOutliers ? `${kOutliers} of ` : ''}${count(outliers.length, 'outlier')}`,
    outliers[0]?.loud && 'red: no fault explains it',
    gaps && `${count(gaps, 'node')} had gaps in the data`,
  ];
  return { rows, hint: hints.filter(Boolean).join('; '), keepHint: true };
}

export function states(
  run: Run,
  title: string,
  lines: NodeLine[],
  fine: (value: number) => boolean,
  words: string[],
  always = 'always',
): Section {
  if (run.isLarge && lines.length > kMostRows) {
    const members = lines.map(({ node, line }): Member => {
      return { name: node, zone: run.zoneOf(node), line, isFaulty: when => run.isTouched(node, when, line, fine) };
    });
    return { title, ...byZone(run, members, fine, words) };
  }
  const unhealthy = (line: Line) => line.spans(v => v === v && !fine(v), run.start, run.end);
  const wrong = lines.filter(member => unhealthy(member.line).length);
  const known = lines.filter(member => !wrong.includes(member) && member.line.spans(fine, run.start, run.end).length);
  const shown = wrong.slice(0, kMostRows);
  const more = wrong.length - shown.length;
  const others = known.length > 6 ? `${known.length} nodes` : list(known.map(member => member.node)).join('');
  const loud = shown.some(({ node, line }) =>
    unhealthy(line).some(stretch => !run.isTouched(node, stretch, line, fine)),
  );
  const gaps = known.some(({ line }) => unseen(run, line).length);
  const hint = [
    loud ? 'red: no fault affected the node at that time' : '',
    known.length ? `${others}: ${always}${gaps ? ', apart from gaps in the data' : ''}` : '',
    more ? `${more} more are not shown` : '',
  ]
    .filter(Boolean)
    .join('; ');
  const rows = shown.map(({ node, line }) =>
    state(run, node, run.zoneOf(node), line, fine, words, when => run.isTouched(node, when, line, fine)),
  );
  return { title, hint, rows, keepHint: known.length > 0 };
}
