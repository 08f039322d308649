// Shows what the clients of the services saw: a table under the verdict, and the first rows of the timeline.
import type { Service, Stage, Traffic } from './data';
import { h, headedTable, hintLine, paragraph, scrollRegion, tableRow, tint } from './dom';
import { Line, type Span } from './line';
import type { Run } from './model';
import type { Row } from './row';
import { kNeverLost, number, span, upper } from './words';

const kHeight = 20; // pixels of a step in which all requests failed
const kLeastHeight = 5; // keeps a single failure visible
const kWriteStep = 0.25; // seconds
const kLeastCalm = 2; // seconds

function stageRow(stage: Stage): HTMLElement {
  return tableRow(
    h('th', { scope: 'row' }, stage.when),
    h('td', { class: 'num' }, `${number(stage.failed)} of ${number(stage.requests)}`),
    h('td', { class: stage.outcome }, stage.recovery, stage.expected && ' (expected)'),
    h('td', { class: 'num' }, stage.p99_ns === null ? '–' : span(Math.max(stage.p99_ns / 1e9, 0.001))),
  );
}

export function serviceTables(run: Run): HTMLElement[] {
  const heads = ['when', 'failed requests', 'recovered after', 'p99 then'];
  return run.services
    .filter(({ stages }) => stages.length)
    .map(({ name, target, rate, objective, stages }) =>
      h(
        'div',
        { class: 'service' },
        paragraph(h('b', {}, name), ` must ${objective}.`),
        scrollRegion(`Requests to ${name}`, headedTable('rows stacked', heads, stages.map(stageRow), /^(failed|p99)/)),
        ...stages
          .filter(({ outcome }) => outcome !== 'met')
          .map(({ when, evidence }) => paragraph(`${upper(when)}, ${evidence}.`)),
        hintLine(`${number(rate)} requests a second to ${target}. Clients on lost nodes do not count.`),
      ),
    );
}

// Returns the failed share of the requests. A step without a request continues the one before it.
export function failedShare(run: Run, { from_mono_ns, step_ns, steps }: Traffic): Line {
  let share = NaN;
  const values = Float64Array.from([...steps, null], step => {
    if (!step) share = NaN;
    else if (step[1] > 0) share = step[0] / step[1];
    return share;
  });
  const times = values.map((_, i) => run.seconds(from_mono_ns + i * step_ns));
  return new Line(times, values, times);
}

const placeOf = ({ zone }: Traffic) => (zone === kNeverLost ? 'outside' : zone ? `zone ${zone}` : 'controller');

function trafficRow(run: Run, service: Service, traffic: Traffic): Row {
  const line = failedShare(run, traffic);
  const lost = service.stages.filter(stage => stage.lost_zones.includes(traffic.zone));
  const counts = ({ from, until }: Span) =>
    !lost.some(stage => run.seconds(stage.from_mono_ns) < until && from < run.seconds(stage.until_mono_ns));
  const heightOf = (share: number) => (share > 0 ? Math.max(kLeastHeight, Math.round(share * kHeight)) : 0);
  const bars: (Span & { height: number; style: string })[] = [];
  line.v.forEach((share, i) => {
    if (!(share > 0)) return;
    const step = { from: line.t[i], until: line.t[i + 1] };
    const bar = { ...step, height: heightOf(share), style: counts(step) ? 'fill bad' : 'fill late zn' };
    const last = bars.at(-1);
    if (last?.until === bar.from && last.height === bar.height && last.style === bar.style) last.until = bar.until;
    else bars.push(bar);
  });
  return {
    label: placeOf(traffic),
    zone: traffic.zone || undefined,
    height: kHeight + 4,
    draw(pen, y) {
      for (const served of line.spans(share => share === 0))
        pen.bar(served, y + kHeight - 3, 3, `fill ${tint(traffic.zone)}`);
      for (const bar of bars) pen.bar(bar, y + kHeight - bar.height, bar.height, bar.style);
      for (const gap of line.spans(Number.isNaN, run.start, run.end)) pen.label(gap, y + 15, ['no data'], 'soft');
    },
  };
}

export function wrongWriteTimes(run: Run, { name }: Service): number[] {
  const diagnoses = (run.document.report.diagnoses ?? []).filter(({ service }) => service === name);
  return diagnoses.flatMap(({ wrong_writes_mono_ns = [] }) => wrong_writes_mono_ns.map(ns => run.seconds(ns)));
}

// Returns when the requests of each service and zone began to fail, and when they stopped. A pause of less than
// kLeastCalm does not count.
export function outageEdges(run: Run): { at: number; label: string }[] {
  return run.traffic.flatMap(traffic => {
    const outages: Span[] = [];
    for (const failing of failedShare(run, traffic).spans(share => share > 0, run.start, run.end)) {
      const last = outages.at(-1);
      if (last && failing.from - last.until < kLeastCalm) last.until = failing.until;
      else outages.push(failing);
    }
    const whose = `requests to ${traffic.service} from ${placeOf(traffic)}`;
    const isObserved = (time: number) => failedShare(run, traffic).at(time) === 0;
    return outages.flatMap(({ from, until }) => [
      { at: from, label: `${whose} began to fail` },
      ...(isObserved(until) ? [{ at: until, label: `${whose} were served again` }] : []),
    ]);
  });
}

function wrongWriteRows(run: Run, service: Service): Row[] {
  const times = wrongWriteTimes(run, service);
  const draw: Row['draw'] = (pen, y) => {
    for (const from of times) pen.bar({ from, until: from + kWriteStep }, y + 2, 2 * kLeastHeight, 'fill bad');
  };
  return times.length > 0 ? [{ label: 'wrong writes', height: 2 * kLeastHeight + 6, draw }] : [];
}

export const trafficRows = (run: Run, service: Service): Row[] => [
  ...run.traffic.filter(traffic => traffic.service === service.name).map(traffic => trafficRow(run, service, traffic)),
  ...wrongWriteRows(run, service),
];

// Describes the requests that failed at one time, for the cursor.
export const failuresAt = (run: Run, time: number): string[] =>
  run.traffic.flatMap(traffic => {
    // The keys stop at whole milliseconds, which may be just before a step.
    const since = time + 0.001 - run.seconds(traffic.from_mono_ns);
    const step = traffic.steps[Math.floor((since * 1e9) / traffic.step_ns)];
    return step?.[0] ? [`${traffic.service} from ${placeOf(traffic)}: ${step[0]} of ${step[1]} failed`] : [];
  });
