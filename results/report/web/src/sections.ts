// Builds the sections of the timeline. A row that never changed is only mentioned in its section's hint.
import { label } from './done';
import { tint, wide } from './dom';
import { accepting, leaders, overlaps, ownSignals, replicas, serving, unreachable, type OwnSignal } from './facts';
import { together } from './faults';
import { groupBy } from './groups';
import { length, type Line, type Span } from './line';
import { patternSection } from './logs';
import type { Run } from './model';
import { band, kBar, kBaseline, kMostRows, type Row, type Section } from './row';
import { Scale, wholeRun } from './scale';
import { trafficRows } from './services';
import { byZone, state, states, withGaps, type Member } from './states';
import { many, number, span } from './words';

const kMostInstances = 200; // with more, only their count is drawn

// Assigns each bar to a track, so that overlapping bars are stacked.
function stacked<T extends Span>(bars: T[]): (T & { track: number })[] {
  const ends: number[] = [];
  return [...bars]
    .sort((a, b) => a.from - b.from)
    .map(bar => {
      let track = ends.findIndex(end => end <= bar.from);
      if (track < 0) track = ends.length;
      ends[track] = bar.until;
      return { ...bar, track };
    });
}
const depth = (bars: { track: number }[]) => Math.max(0, ...bars.map(bar => bar.track)) + 1;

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

// Shows the leaders, with one row per system. Simultaneous leaders are stacked bars, and an overlap that is too short
// to see gets a magnified inset.
function leading(run: Run): Section {
  // Bars can overlap merely because of the polling interval, so only the invariant says that there were two leaders.
  const hadTwo = run.document.report.violations.some(violation => violation.code === 'two-leaders');
  const rows: Row[] = [];
  for (const role of leaders(run)) {
    const bars = stacked(
      role.nodes.flatMap(({ node, line }) =>
        line.spans(v => v > 0, run.start, run.end).map(stretch => ({ ...stretch, node })),
      ),
    );
    if (!bars.length) continue;
    const both = hadTwo ? overlaps(role, run.end).filter(overlap => overlap.until > run.start) : [];
    rows.push({
      label: role.system,
      height: depth(bars) * (kBar + 1) + 3,
      draw(pen, y) {
        for (const bar of bars) {
          const top = y + bar.track * (kBar + 1) + 1;
          pen.bar(bar, top, kBar, `fill ${tint(run.zoneOf(bar.node))}`);
          pen.label(bar, top + kBaseline, [bar.node], 'inverse');
        }
        for (const overlap of both) pen.bar(overlap, y, depth(bars) * (kBar + 1) + 1, 'outline bad');
      },
    });
    const whole = new Scale(wholeRun(run), 0, 1000);
    const tiny = (stretch: Span) => whole.x(stretch.until) - whole.x(stretch.from) < 14;
    const magnified = rows.some(row => row.label === '');
    const worst = both.sort((a, b) => b.most - a.most)[0];
    if (worst && worst.from > run.start + 1 && tiny(worst) && !magnified) rows.push(magnifier(run, worst));
  }
  return { title: 'Leaders', hint: 'coloured by zone', rows };
}

function magnifier(run: Run, overlap: ReturnType<typeof overlaps>[0]): Row {
  const two = `${many(overlap.nodes.length)} leaders`;
  const seen = span(length(overlap));
  const isUncertain = length(overlap) < overlap.most * 0.9;
  const long = isUncertain ? `${two} for about ${seen}, at most ${span(overlap.most)}` : `${two} for ${seen}`;
  return {
    label: '',
    height: 2 * (kBar + 2) + 18,
    draw(pen, y) {
      const { scale } = pen;
      if (!pen.visible(overlap) || scale.x(overlap.until) - scale.x(overlap.from) > 16) return;
      const x = scale.x(overlap.from),
        width = Math.min(230, (scale.right - scale.left) * 0.5);
      const left = Math.min(Math.max(scale.left, x - width / 2), scale.right - width);
      const around = Math.max(overlap.most, length(overlap)) * 2;
      const close = new Scale(
        [{ from: overlap.from - around, until: overlap.until + around, share: 1 }],
        left,
        left + width,
      );
      pen.draw(`M${x} ${y - 2}L${left} ${y + 9}H${left + width}L${scale.x(overlap.until)} ${y - 2}z`, 'wedge');
      const high = 2 * (kBar + 2) + 4;
      pen.draw(`M${left} ${y + 9}h${width}v${high}h${-width}z`, 'outline bad thin');
      for (const [track, node] of overlap.nodes.entries()) {
        const line = overlap.role.nodes.find(other => other.node === node)!.line;
        for (const held of line.spans(v => v > 0, close.from, close.until)) {
          const a = close.x(held.from),
            b = close.x(held.until);
          const top = y + 12 + track * (kBar + 2);
          pen.draw(`M${a} ${top}H${b}v${kBar}H${a}z`, `fill ${tint(run.zoneOf(node))}`);
          if (b - a > wide(node, true) + 7) pen.text(a + 4, top + kBaseline, node, 'inverse');
        }
      }
      pen.draw(
        `M${close.x(overlap.from)} ${y + 9}H${close.x(overlap.until)}v${high}H${close.x(overlap.from)}z`,
        'outline bad',
      );
      const behind = scale.right - left - width - 6,
        before = left - 6;
      const words = [long, `${two} ≤ ${span(overlap.most)}`, `both ≤ ${span(overlap.most)}`].find(
        text => wide(text, true) < Math.max(behind, before),
      );
      if (!words) return;
      const fits = wide(words, true) < behind;
      pen.text(fits ? left + width + 6 : before, y + 32, words, 'bad', fits ? undefined : 'end');
    },
  };
}

// Shows one bar for each instance, grouped by zone.
function instances(run: Run): Section {
  if (run.isLarge && run.series('app.answers').length > kMostInstances) return { title: '', hint: '', rows: [] };
  const bars = run.series('app.answers').flatMap(({ labels, line }) =>
    line
      .spans(v => v > 0, run.start, run.end)
      .map(stretch => ({
        ...stretch,
        zone: labels.zone ?? run.zoneOf(labels.node),
        late: stretch.from > 0.01 && run.faults.length > 0,
      })),
  );
  const rows = run.zones
    .filter(zone => bars.some(bar => bar.zone === zone))
    .map((zone): Row => {
      const own = stacked(bars.filter(bar => bar.zone === zone));
      const unit = Math.max(1.5, Math.min(7, 84 / depth(own)));
      return {
        label: zone,
        zone,
        height: Math.max(kBar + 2, depth(own) * unit + 5),
        draw(pen, y) {
          for (const bar of own)
            pen.bar(bar, y + bar.track * unit + 1, unit * 0.75, `fill ${tint(zone)}${bar.late ? ' late' : ''}`);
        },
      };
    });
  return { title: 'Instances that answer', hint: 'one bar each; pale: started after the fault', rows };
}

function total(run: Run): Section {
  if (!run.series('app.answers').length) return { title: '', hint: '', rows: [] };
  const spared = run.spared,
    wanted = replicas(run);
  const hitZones = run.zones.filter(zone => !spared.some(node => run.zoneOf(node) === zone));
  const order = [...run.zones.filter(zone => !hitZones.includes(zone)), ...hitZones];
  const byZone = order.map(zone => run.answeringIn(zone));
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
      const times = [all, ...byZone]
        .flatMap(line => [...line.t])
        .filter(t => t > pen.scale.from && t < pen.scale.until);
      const steps = [pen.scale.from, ...new Set(times)].sort((a, b) => a - b);
      let labelled = NaN;
      steps.forEach((from, i) => {
        const until = steps[i + 1] ?? pen.scale.until;
        let sum = 0;
        byZone.forEach((line, z) => {
          const n = line.at(from);
          if (n > 0) pen.bar({ from, until }, base - (sum + n) * unit, n * unit, `fill area ${tint(order[z])}`);
          sum += n || 0;
        });
        if (sum !== labelled && pen.scale.x(until) - pen.scale.x(from) > 26) {
          pen.text(pen.scale.x(from) + 3, base - Math.max(sum, wanted) * unit - 3, String(sum), 'strong');
          labelled = sum;
        }
      });
      for (const stretch of none) pen.bar(stretch, y + 8, height - 8, 'fill bad');
      pen.draw(`M${pen.scale.left} ${base - wanted * unit}H${pen.scale.right}`, 'requested');
      pen.text(pen.scale.left - 6, base - wanted * unit + 4, String(wanted), '', 'end');
    },
  };
  let hint = `dashed: the ${wanted} requested`;
  if (hitZones.length) hint += `; zone ${hitZones.join(', ')} on top`;
  if (none.length) hint += '; full-height bar: none answers on the unaffected nodes';
  return { title: 'Instance count', hint, rows: [row] };
}

function services(run: Run): Section[] {
  return run.services.map(service => {
    const lines = run.series(`${service.name}.p99_ms`).map(series => series.line);
    const p99 = band('p99', lines, most => `${number(most)} ms`);
    return {
      title: `Requests to ${service.name}`,
      hint: 'red: the share that failed; grey: clients that do not count',
      rows: [...trafficRows(run, service), ...(p99.most > 0 ? [p99] : [])],
    };
  });
}

function writes(run: Run): Section {
  const bands = (signal: string, shown: (line: Line) => Line, say: (most: number) => string) =>
    run
      .series(signal)
      .slice(0, kMostRows)
      .map(({ labels, line }) => band(labels.node, [shown(line)], say, run.zoneOf(labels.node)));
  // A rate of 0 after the last attempt would look like an outage. Workloads stop within about a second.
  const attempts = run.series('write.attempted').map(({ line }) => line.lastRise);
  const stopped = attempts.length ? Math.max(...attempts) - 1.5 : Infinity;
  const rates = bands('write.acknowledged', line => line.rate.before(stopped), most => `${number(most)}/s`);
  const latencies = bands('write.latency_ms', line => line, most => `${number(most)} ms`);
  return {
    title: 'Writes',
    hint: 'acknowledged writes per second, then their latency; the labels show the maximum',
    rows: [...rates, ...latencies].filter(row => row.most > 0),
  };
}

// Shows RTT, loss and throughput for each pair of zones with an impairment between them.
function network(run: Run): Section {
  const rows: Row[] = [];
  const kinds: [string, (most: number) => string][] = [
    ['net.rtt_ms', most => `${number(most)} ms`],
    ['net.loss', most => `${number(most * 100)} % lost`],
    ['net.throughput_mbps', most => `${number(most)} Mbit/s`],
  ];
  for (const [signal, say] of kinds) {
    const paths = run.series(signal, ({ from, to }) => signal === 'net.throughput_mbps' || run.isImpaired(from, to));
    const pairs = groupBy(paths, ({ labels }) => `${labels.from_zone} → ${labels.to_zone}`);
    for (const [pair, all] of [...pairs].slice(0, 6)) {
      const row = band(pair, all.map(series => series.line), say);
      if (row.most > 0) rows.push(row);
    }
  }
  return { title: 'Network', hint: 'RTT, loss and throughput between zones; the labels show the maximum', rows };
}

// Returns a section for each signal that many nodes poll, and one for all others.
function ownSections(run: Run): Section[] {
  const signals = [...groupBy(ownSignals(run), own => own.signal).values()];
  const isWide = (all: OwnSignal[]) => run.isLarge && all.length > kMostRows;
  const zoned = signals.filter(isWide).map((all): Section => {
    const [{ signal, yesOrNo, late }] = all;
    if (yesOrNo) {
      const members = all.map((own): Member => ({ ...own, isFaulty: when => run.isExplained(when, late) }));
      return { title: signal, ...byZone(run, members, v => v > 0, ['unhealthy', '✗']) };
    }
    const rows = [...groupBy(all, own => own.zone)].map(([zone, its]) =>
      band(
        `zone ${zone}`,
        its.map(own => own.line),
        number,
        zone,
      ),
    );
    return { title: signal, hint: 'the range over each zone’s nodes', rows: rows.filter(row => row.most > -Infinity) };
  });
  return [own(run, signals.filter(all => !isWide(all)).flat()), ...zoned];
}

function own(run: Run, all: OwnSignal[]): Section {
  const isBad = (own: (typeof all)[0]) =>
    own.yesOrNo && own.line.spans(v => v === 0, run.start, run.end).length > 0;
  const more = Math.max(0, all.length - 2 * kMostRows);
  // If not all signals fit, the unhealthy ones come first.
  const shown = more ? [...all.filter(isBad), ...all.filter(own => !isBad(own))].slice(0, -more) : all;
  const rows = shown.flatMap(({ name, zone, line, yesOrNo, late }): Row[] => {
    if (!yesOrNo) {
      // A check without values gets no row here. Its health row shows the gaps in its data.
      const row = band(name, [line], number, zone);
      return row.most > -Infinity ? [row] : [];
    }
    return [
      withGaps(
        run,
        line,
        state(
          run,
          name,
          zone,
          line,
          v => v > 0,
          ['unhealthy', '✗'],
          when => run.isExplained(when, late),
        ),
      ),
    ];
  });
  const loud = all.some(
    own =>
      own.yesOrNo && own.line.spans(v => v === 0, run.start, run.end).some(when => !run.isExplained(when, own.late)),
  );
  const hints = [
    ...(loud ? ['red: unhealthy while no fault was in force'] : []),
    ...(more ? [`${more} more are in the table`] : []),
  ];
  return { title: 'Your own signals', hint: hints.join('; '), rows };
}

function alerts(run: Run): Section {
  const fired = run.document.report.alerts.rules.filter(rule => rule.state === 'fired');
  const rows = fired.slice(0, kMostRows).flatMap(({ signal, alertname, severity }) =>
    run
      .series(`${signal}.firing`, labels => labels.alertname === alertname && (labels.severity ?? '') === severity)
      .map(({ line }) => state(run, alertname, undefined, line, v => v === 0, ['firing'], () => true)),
  );
  return {
    title: 'Alerts',
    hint: fired.length > kMostRows ? `${fired.length - kMostRows} more are not shown` : '',
    rows,
  };
}

export function sections(run: Run): Section[] {
  const accept = accepting(run)[0];
  const serve = serving(run)[0];
  return [
    faults(run),
    ...services(run),
    leading(run),
    patternSection(run),
    accept
      ? states(run, 'Accepting changes', accept.nodes, v => v > 0, ['refuses'])
      : states(run, 'Serving clients', serve?.nodes ?? [], v => v > 0, ['does not serve']),
    states(run, 'Marked unreachable', unreachable(run), v => v === 0, ['marked unreachable', 'unreachable'], 'never'),
    instances(run),
    total(run),
    writes(run),
    network(run),
    ...ownSections(run),
    alerts(run),
  ].filter(section => section.rows.length || section.keepHint);
}
