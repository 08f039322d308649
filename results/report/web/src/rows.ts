// The rows of the timeline. A row that never changed says so in its section's hint and takes no room.
import { label } from './done';
import { tint, wide } from './dom';
import { accepting, givenUp, judges, leaders, leadersAt, overlaps, ownSignals, replicas, serving, unseen, type NodeLine } from './facts';
import { together } from './faults';
import { length, Line, type Span } from './line';
import type { Run } from './model';
import type { Pen } from './pen';
import { Scale, wholeRun } from './scale';
import { list, many, number, span } from './words';

export interface Row {
  label: string;
  zone?: string;
  height: number;
  draw(pen: Pen, y: number): void;
}
export interface Section {
  title: string;
  hint: string;
  rows: Row[];
  alone?: boolean; // the hint says something without rows
}

const kMostRows = 14; // of one section; a fleet of a hundred nodes has too many
const kBar = 16; // as high as words in it need
const kBaseline = 12.5; // of these words, from the bar's top

// Bars that overlap lie below each other.
function lanes<T extends Span>(bars: T[]): (T & { lane: number })[] {
  const ends: number[] = [];
  return [...bars]
    .sort((a, b) => a.from - b.from)
    .map(bar => {
      let lane = ends.findIndex(end => end <= bar.from);
      if (lane < 0) lane = ends.length;
      ends[lane] = bar.until;
      return { ...bar, lane };
    });
}
const depth = (bars: { lane: number }[]) => Math.max(0, ...bars.map(bar => bar.lane)) + 1;

function faults(run: Run): Section {
  const rows = together(run.faults, [...run.nodes.keys()])
    .slice(0, kMostRows)
    .map((fault): Row => {
      const cut = fault.kind === 'drop' || fault.kind === 'reject';
      const texts = [label(run, fault), label(run, fault, true)];
      return {
        label: '',
        height: kBar + 3,
        draw(pen, y) {
          if (!pen.visible(fault)) return;
          const width = pen.bar(fault, y + 1, kBar, cut ? 'fault' : 'fault soft');
          const x = pen.scale.x(Math.max(fault.from, pen.scale.from));
          const inside = texts.find(text => wide(text, cut) < width - 9);
          if (inside) return pen.text(x + 5, y + 1 + kBaseline, inside, cut ? 'inverse' : 'in');
          const after = texts.find(text => wide(text) < pen.scale.right - x - width - 5);
          if (after) pen.text(x + width + 5, y + 1 + kBaseline, after);
        },
      };
    });
  return { title: '', hint: '', rows };
}

// Who leads, one row for each system. Two leaders at a time are two bars; where no scale that shows the run
// could show them, a magnifier does.
function leading(run: Run): Section {
  const rows: Row[] = [];
  for (const role of leaders(run)) {
    const bars = lanes(
      role.nodes.flatMap(({ node, line }) => line.spans(v => v > 0, run.start, run.end).map(one => ({ ...one, node }))),
    );
    if (!bars.length) continue;
    const both = overlaps(role, run.end).filter(one => one.until > run.start);
    rows.push({
      label: role.system,
      height: depth(bars) * (kBar + 1) + 3,
      draw(pen, y) {
        for (const bar of bars) {
          const top = y + bar.lane * (kBar + 1) + 1;
          pen.bar(bar, top, kBar, `fill ${tint(run.zoneOf(bar.node))}`);
          pen.label(bar, top + kBaseline, [bar.node], 'inverse');
        }
        for (const one of both) pen.bar(one, y, depth(bars) * (kBar + 1) + 1, 'outline bad');
      },
    });
    const whole = new Scale(wholeRun(run), 0, 1000);
    const tiny = (one: Span) => whole.x(one.until) - whole.x(one.from) < 14;
    const magnified = rows.some(row => row.label === '');
    const worst = both.sort((a, b) => b.most - a.most)[0];
    if (worst && worst.from > run.start + 1 && tiny(worst) && !magnified) rows.push(magnifier(run, worst));
  }
  return { title: 'Who leads', hint: 'in the colour of the leader’s zone', rows };
}

function magnifier(run: Run, one: ReturnType<typeof overlaps>[0]): Row {
  const two = `${many(one.nodes.length)} leaders`;
  const long = `${two} for ${length(one) < one.most * 0.9 ? `about ${span(length(one))}, at most ${span(one.most)}` : span(length(one))}`;
  return {
    label: '',
    height: 2 * (kBar + 2) + 18,
    draw(pen, y) {
      const { scale } = pen;
      if (!pen.visible(one) || scale.x(one.until) - scale.x(one.from) > 16) return;
      const x = scale.x(one.from),
        width = Math.min(230, (scale.right - scale.left) * 0.5);
      const left = Math.min(Math.max(scale.left, x - width / 2), scale.right - width);
      const around = Math.max(one.most, length(one)) * 2;
      const close = new Scale([{ from: one.from - around, until: one.until + around, share: 1 }], left, left + width);
      pen.draw(`M${x} ${y - 2}L${left} ${y + 9}H${left + width}L${scale.x(one.until)} ${y - 2}z`, 'wedge');
      const high = 2 * (kBar + 2) + 4;
      pen.draw(`M${left} ${y + 9}h${width}v${high}h${-width}z`, 'outline bad thin');
      for (const [lane, node] of one.nodes.entries()) {
        const line = one.role.nodes.find(other => other.node === node)!.line;
        for (const held of line.spans(v => v > 0, close.from, close.until)) {
          const a = close.x(held.from),
            b = close.x(held.until);
          const top = y + 12 + lane * (kBar + 2);
          pen.draw(`M${a} ${top}H${b}v${kBar}H${a}z`, `fill ${tint(run.zoneOf(node))}`);
          if (b - a > wide(node, true) + 7) pen.text(a + 4, top + kBaseline, node, 'inverse');
        }
      }
      pen.draw(`M${close.x(one.from)} ${y + 9}H${close.x(one.until)}v${high}H${close.x(one.from)}z`, 'outline bad');
      const behind = scale.right - left - width - 6,
        before = left - 6;
      const words = [long, `${two} ≤ ${span(one.most)}`, `both ≤ ${span(one.most)}`].find(
        text => wide(text, true) < Math.max(behind, before),
      );
      if (!words) return;
      const fits = wide(words, true) < behind;
      pen.text(fits ? left + width + 6 : before, y + 32, words, 'bad', fits ? undefined : 'end');
    },
  };
}

// What is fine is a thin line. If it is not, that is a quiet box where a fault may explain it, and a loud one else.
// `words` for that, of which the first that fit are shown.
function state(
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
      for (const one of good) pen.bar(one, y + 7.5, 3, `fill ${tint(zone)}`);
      for (const one of wrong) {
        const hit = isFaulty(one);
        pen.bar(one, y + 1, kBar, hit ? `quiet ${tint(zone)}` : 'fill bad');
        pen.label(one, y + 1 + kBaseline, words, hit ? 'in' : 'inverse');
      }
    },
  };
}

function states(
  run: Run,
  title: string,
  lines: NodeLine[],
  fine: (value: number) => boolean,
  words: string[],
  always = 'always',
): Section {
  const wrong = lines.filter(one => one.line.spans(v => v === v && !fine(v), run.start, run.end).length);
  const known = lines.filter(one => !wrong.includes(one) && one.line.spans(fine, run.start, run.end).length);
  const shown = wrong.slice(0, kMostRows);
  const more = wrong.length - shown.length;
  const others = known.length > 6 ? `${known.length} nodes` : list(known.map(one => one.node)).join('');
  const loud = shown.some(({ node, line }) =>
    line.spans(v => v === v && !fine(v), run.start, run.end).some(one => !run.isTouched(node, one, line, fine)),
  );
  const gaps = known.some(({ line }) => unseen(run, line).length);
  const hint = [
    loud ? 'red: on a node that no fault hit then' : '',
    known.length ? `${others}: ${always}${gaps ? ', as far as seen' : ''}` : '',
    more ? `${more} more are in the data, not here` : '',
  ]
    .filter(Boolean)
    .join('; ');
  const rows = shown.map(({ node, line }) =>
    state(run, node, run.zoneOf(node), line, fine, words, when => run.isTouched(node, when, line, fine)),
  );
  return { title, hint, rows, alone: known.length > 0 };
}

// One bar for each instance, by zone.
function instances(run: Run): Section {
  const bars = run.series('app.answers').flatMap(({ labels, line }) =>
    line
      .spans(v => v > 0, run.start, run.end)
      .map(one => ({
        ...one,
        zone: labels.zone ?? run.zoneOf(labels.node),
        late: one.from > 0.01 && run.faults.length > 0,
      })),
  );
  const rows = run.zones
    .filter(zone => bars.some(bar => bar.zone === zone))
    .map((zone): Row => {
      const own = lanes(bars.filter(bar => bar.zone === zone));
      const unit = Math.max(1.5, Math.min(7, 84 / depth(own)));
      return {
        label: zone,
        zone,
        height: Math.max(kBar + 2, depth(own) * unit + 5),
        draw(pen, y) {
          for (const bar of own)
            pen.bar(bar, y + bar.lane * unit + 1, unit * 0.75, `fill ${tint(zone)}${bar.late ? ' late' : ''}`);
        },
      };
    });
  return { title: 'Instances that answer', hint: 'one bar each; pale: began after the fault', rows };
}

function total(run: Run): Section {
  if (!run.series('app.answers').length) return { title: '', hint: '', rows: [] };
  const spared = run.spared,
    wanted = replicas(run);
  const hitZones = run.zones.filter(zone => !spared.some(node => run.zoneOf(node) === zone));
  const order = [...run.zones.filter(zone => !hitZones.includes(zone)), ...hitZones];
  const byZone = order.map(zone => run.answering([...run.nodes.keys()].filter(node => run.zoneOf(node) === zone)));
  const all = run.answering([...run.nodes.keys()]),
    outside = run.answering(spared);
  const most = Math.max(wanted, 1, ...all.values(run.start, run.end));
  const unit = Math.min(8, 64 / most),
    height = most * unit + 17;
  const none = outside.at(-0.01) > 0 ? outside.spans(n => n === 0, Math.max(0, run.start), run.end) : [];
  const row: Row = {
    label: '',
    height: height + 2,
    draw(pen, y) {
      const base = y + height;
      const times = [...all.t].filter(t => t > pen.scale.from && t < pen.scale.until);
      const steps = [
        pen.scale.from,
        ...new Set([
          ...times,
          ...byZone.flatMap(line => [...line.t]).filter(t => t > pen.scale.from && t < pen.scale.until),
        ]),
      ].sort((a, b) => a - b);
      let told = NaN;
      steps.forEach((from, i) => {
        const until = steps[i + 1] ?? pen.scale.until;
        let sum = 0;
        byZone.forEach((line, z) => {
          const n = line.at(from);
          if (n > 0) pen.bar({ from, until }, base - (sum + n) * unit, n * unit, `fill area ${tint(order[z])}`);
          sum += n || 0;
        });
        if (sum !== told && pen.scale.x(until) - pen.scale.x(from) > 26) {
          pen.text(pen.scale.x(from) + 3, base - Math.max(sum, wanted) * unit - 3, String(sum), 'strong');
          told = sum;
        }
      });
      for (const one of none) pen.bar(one, y + 8, height - 8, 'fill bad');
      pen.draw(`M${pen.scale.left} ${base - wanted * unit}H${pen.scale.right}`, 'asked');
      pen.text(pen.scale.left - 6, base - wanted * unit + 4, String(wanted), '', 'end');
    },
  };
  const hint = `dashed: the ${wanted} asked for${hitZones.length ? `; zone ${hitZones.join(', ')} on top` : ''}${none.length ? '; full-height bar: none answers outside the fault' : ''}`;
  return { title: 'How many answer', hint, rows: [row] };
}

// Numbers over time, as the band between the least and the most of the lines in each pixel. Where all is 0 there is
// nothing to see.
function numbers(label: string, lines: Line[], say: (most: number) => string, zone?: string): Row | undefined {
  const row = band(label, lines, say, zone);
  return row.most > 0 ? row : undefined;
}
function band(label: string, lines: Line[], say: (most: number) => string, zone?: string): Row & { most: number } {
  let most = -Infinity;
  for (const line of lines) for (const value of line.v) if (value > most) most = value;
  return {
    label,
    zone,
    most,
    height: 32,
    draw(pen, y) {
      pen.draw(`M${pen.scale.left} ${y + 29.5}H${pen.scale.right}`, 'ground');
      pen.band(lines, y + 3, 26, most > 0 ? most : 1, `band ${tint(zone)}`);
      pen.text(0, y + 27, say(most), 'soft in');
    },
  };
}

function writes(run: Run): Section {
  const rows = run
    .series('write.acknowledged')
    .slice(0, kMostRows)
    .map(({ labels, line }) =>
      numbers(labels.node, [line.rate], most => `${number(most)}/s`, run.zoneOf(labels.node)),
    );
  const slow = run
    .series('write.latency_ms')
    .slice(0, kMostRows)
    .map(({ labels, line }) => numbers(labels.node, [line], most => `${number(most)} ms`, run.zoneOf(labels.node)));
  return {
    title: 'Writes',
    hint: 'acknowledged, as counted once a second, then how long that took; numbers are the highest',
    rows: [...rows, ...slow].filter(row => row !== undefined),
  };
}

// What impairments did to round trips, losses and throughput, for each pair of zones that they were between.
function network(run: Run): Section {
  const impaired = run.faults.filter(fault => fault.kind === 'impair');
  const crosses = (from: string, to: string) =>
    impaired.some(
      ({ hit, others }) => (hit.includes(from) && others.includes(to)) || (hit.includes(to) && others.includes(from)),
    );
  const rows: Row[] = [];
  const kinds: [string, (most: number) => string][] = [
    ['net.rtt_ms', most => `${number(most)} ms`],
    ['net.loss', most => `${number(most * 100)} % lost`],
    ['net.throughput_mbps', most => `${number(most)} Mbit/s`],
  ];
  for (const [signal, say] of kinds) {
    const pairs = new Map<string, Line[]>();
    for (const one of run.series(signal, ({ from, to }) => signal === 'net.throughput_mbps' || crosses(from, to))) {
      const pair = `${one.labels.from_zone} → ${one.labels.to_zone}`;
      pairs.set(pair, [...(pairs.get(pair) ?? []), one.line]);
    }
    for (const [pair, lines] of [...pairs].slice(0, 6)) {
      const row = numbers(pair, lines, say);
      if (row) rows.push(row);
    }
  }
  return { title: 'The network', hint: 'round trips, losses and throughput between zones; numbers are the highest', rows };
}

function own(run: Run): Section {
  const all = ownSignals(run);
  const isBad = (one: (typeof all)[0]) =>
    one.yesOrNo && one.line.spans(v => v === 0, run.start, run.end).length > 0;
  const more = Math.max(0, all.length - 2 * kMostRows);
  // Where there is no room for all, those that were not good come first.
  const shown = more ? [...all.filter(isBad), ...all.filter(one => !isBad(one))].slice(0, -more) : all;
  const rows = shown.flatMap(({ name, zone, line, yesOrNo, late }): Row[] => {
    if (!yesOrNo) {
      // A check without a number has none; whether it was silent is in the row about good and bad.
      const row = band(name, [line], number, zone);
      return row.most > -Infinity ? [row] : [];
    }
    const row = state(run, name, zone, line, v => v > 0, ['not good', 'bad'], when => run.isExplained(when, late));
    const gaps = unseen(run, line);
    const draw = (pen: Pen, y: number) => {
      row.draw(pen, y);
      for (const one of gaps) pen.label(one, y + 1 + kBaseline, ['silent'], 'soft');
    };
    return [{ ...row, draw }];
  });
  const loud = all.some(
    one => one.yesOrNo && one.line.spans(v => v === 0, run.start, run.end).some(when => !run.isExplained(when, one.late)),
  );
  const hints = [
    ...(loud ? ['red: not good while no fault was in force'] : []),
    ...(more ? [`${more} more are in the table`] : []),
  ];
  return { title: 'Your own service', hint: hints.join('; '), rows };
}

export function sections(run: Run): Section[] {
  const accept = accepting(run)[0];
  const serve = serving(run)[0];
  return [
    faults(run),
    leading(run),
    accept
      ? states(run, 'Who takes changes', accept.nodes, v => v > 0, ['refuses'])
      : states(run, 'Who serves', serve?.nodes ?? [], v => v > 0, ['does not serve']),
    states(run, 'Who was given up', givenUp(run), v => v === 0, [`given up by ${judges(run)}`, 'given up'], 'never'),
    instances(run),
    total(run),
    writes(run),
    network(run),
    own(run),
  ].filter(section => section.rows.length || section.alone);
}

// What is so at that moment, in words.
export function readOut(run: Run, time: number): string[] {
  const parts: string[] = [];
  for (const role of leaders(run).slice(0, 2)) {
    const who = leadersAt(role, time);
    parts.push(who === 'not known' ? `who leads ${role.system} is not known` : `${role.system} led by ${who}`);
  }
  if (run.series('app.answers').length) {
    const zones = run.zones.map(
      zone => [zone, run.answering([...run.nodes.keys()].filter(node => run.zoneOf(node) === zone)).at(time)] as const,
    );
    const known = zones.filter(([, n]) => !Number.isNaN(n));
    const least = `${number(known.reduce((sum, [, n]) => sum + n, 0))}${known.length < zones.length ? ' or more' : ''}`;
    const where = known.filter(([, n]) => n > 0).map(([zone, n]) => `${zone} ${n}`);
    parts.push(known.length ? `${least} answer (${where.join(', ') || 'none'})` : 'how many answer is not known');
  }
  const refuse =
    accepting(run)[0]
      ?.nodes.filter(one => one.line.at(time) === 0)
      .map(one => one.node) ?? [];
  if (refuse.length) parts.push(`refuse changes: ${refuse.slice(0, 6).join(', ')}`);
  const gone = givenUp(run)
    .filter(one => one.line.at(time) > 0)
    .map(one => one.node);
  if (gone.length) parts.push(`${judges(run)} gave up on ${gone.slice(0, 6).join(', ')}`);
  const own = ownSignals(run).filter(one => one.yesOrNo);
  const bad = own.filter(one => one.line.at(time) === 0).map(one => one.name);
  if (bad.length) parts.push(`not good: ${bad.slice(0, 6).join(', ')}`);
  const silent = own.filter(one => Number.isNaN(one.line.at(time))).map(one => one.name);
  if (silent.length) parts.push(`silent: ${silent.slice(0, 6).join(', ')}`);
  return parts;
}

export const changes = (run: Run): number[] => {
  const lines = [...leaders(run), ...accepting(run)]
    .flatMap(role => role.nodes.map(one => one.line))
    .concat(
      givenUp(run).map(one => one.line),
      ownSignals(run).flatMap(one => (one.yesOrNo ? [one.line] : [])),
      run.answering([...run.nodes.keys()]),
    );
  const times = new Set<number>();
  for (const line of lines)
    for (const t of line.t) if (t > run.start && t < run.end) times.add(Math.round(t * 1000) / 1000);
  return [...times].sort((a, b) => a - b);
};
