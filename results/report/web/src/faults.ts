// What was done to whom: the plan's windows, put together to what people call a fault.
import type { Document, Plan, Segment } from './data';
import type { Span } from './line';

export type Kind = 'drop' | 'reject' | 'impair' | 'process';

export interface Fault extends Span {
  kind: Kind;
  // A cut hits all but the largest side, or all if there is none; an impairment one side, a process fault all.
  hit: string[];
  others: string[];
  sides: string[][]; // the largest first; each lost all others
  partial: boolean; // some nodes still reach both sides
  oneWay: boolean; // only what `hit` (or, if `reversed`, what the others) sent was affected
  reversed: boolean;
  what: string; // "", or "on TCP port 5050", "in network 2", "delay 50ms", "kill"
  steps: Step[]; // several are a ramp's
  repeats: boolean; // on and off
}

interface Step {
  at: number;
  text: string; // of an impairment: "delay 50ms, loss 1%"
}

// Whether not a packet went between the two sides, either way and at any time.
export const isWhole = ({ kind, what, oneWay, partial, repeats }: Fault) =>
  (kind === 'drop' || kind === 'reject') && !what && !oneWay && !partial && !repeats;

const kProtocols: Record<number, string> = { 1: 'ICMP', 6: 'TCP', 17: 'UDP', 58: 'ICMPv6', 132: 'SCTP' };

function scope(segment: Segment): string {
  const { protocol, ports, source_ports, destination_ports, network, larger_than } = segment.scope as Record<string, any>;
  const ranges: number[][] = [ports, source_ports, destination_ports].flat().filter(Boolean);
  const name = protocol ? (kProtocols[protocol] ?? `protocol ${protocol}`) : '';
  const texts = ranges.map(([a, b]) => (a === b ? `${a}` : `${a} to ${b}`));
  const several = texts.length > 1 || texts[0]?.includes(' ');
  const packets = texts.length
    ? `on ${name ? name + ' ' : ''}port${several ? 's' : ''} ${texts.join(', ')}`
    : name && `by ${name}`;
  return [packets, larger_than && `over ${larger_than} bytes`, network && `in network ${network}`].filter(Boolean).join(' ');
}

// The plan's instants as they came about: a phase may have ended earlier or later.
function clock(phases: Document['phases'], zero: number) {
  return (ns: number) => {
    const ended = phases.find(p => p.planned_until_ns === ns);
    if (ended?.until_mono_ns) return (ended.until_mono_ns - zero) / 1e9;
    const around = phases.find(p => p.planned_from_ns <= ns && ns < p.planned_until_ns);
    const most = around?.until_mono_ns ? (around.until_mono_ns - zero) / 1e9 : Infinity;
    return Math.min(ns / 1e9, most);
  };
}

interface Border {
  segment: Segment;
  edges: Set<string>; // "sender>receiver", groups
  steps: Step[];
}

const withoutNumbers = (steps: Step[]) => steps.at(-1)!.text.replace(/[\d.]+/g, '');

// Everything that happens alike at the same time, with the steps of a ramp together, as far as it came to that.
function borders(plan: Plan, actual: (ns: number) => number, over: number): Border[] {
  const found = new Map<string, Border>();
  for (const group of plan.groups)
    for (const entry of group.programme)
      for (const segment of entry.segments) {
        const at = actual(segment.from_ns);
        if (at >= over) continue;
        const key = JSON.stringify([
          segment.treatment,
          segment.impairment,
          scope(segment),
          segment.from_ns,
          segment.until_ns,
          segment.period_ns,
        ]);
        let border = found.get(key);
        const text = (plan.impairments[segment.impairment ?? -1]?.text ?? '').replaceAll('+-', '±');
        if (!border) found.set(key, (border = { segment: { ...segment }, edges: new Set(), steps: [{ at, text }] }));
        border.edges.add(
          entry.direction === 'egress' ? `${group.group}>${entry.peer}` : `${entry.peer}>${group.group}`,
        );
      }
  const merged: Border[] = [];
  for (const border of [...found.values()].sort((a, b) => a.segment.from_ns - b.segment.from_ns)) {
    const before = merged.find(
      other =>
        other.segment.until_ns === border.segment.from_ns &&
        other.segment.treatment === border.segment.treatment &&
        scope(other.segment) === scope(border.segment) &&
        // Another delay is the next step of a ramp, a loss after a delay is another fault.
        withoutNumbers(other.steps) === withoutNumbers(border.steps) &&
        [...other.edges].sort().join() === [...border.edges].sort().join(),
    );
    if (before) {
      before.segment.until_ns = border.segment.until_ns;
      before.steps.push(...border.steps);
    } else merged.push(border);
  }
  return merged.flatMap(split);
}

// Groups by the side of a border that they are on: those on the same side lost the same others.
function sides(edges: Set<string>) {
  const lost = new Map<number, Set<number>>();
  for (const edge of edges) {
    const [a, b] = edge.split('>').map(Number);
    lost.set(a, (lost.get(a) ?? new Set()).add(b));
    lost.set(b, (lost.get(b) ?? new Set()).add(a));
  }
  const found = new Map<string, number[]>();
  for (const group of [...lost.keys()].sort((a, b) => a - b)) {
    const key = [...lost.get(group)!].sort().join();
    found.set(key, [...(found.get(key) ?? []), group]);
  }
  const all = [...found.values()];
  return { all, areApart: all.every(side => side.length + lost.get(side[0])!.size === lost.size) };
}

// A cut between a and b looks like one with that between c and d, if they begin and end together.
function split(border: Border): Border[] {
  const edges = [...border.edges];
  const [first] = edges[0].split('>');
  const [own, others] = [true, false].map(is => edges.filter(edge => edge.split('>').includes(first) === is));
  if (!others.length || sides(border.edges).areApart) return [border];
  return [{ ...border, edges: new Set(own) }, ...split({ ...border, edges: new Set(others) })];
}

// Those that began. `overNs`: on the controller's clock, none was in force from then on.
export function readFaults(document: Document, overNs: number): Fault[] {
  const { plan, run } = document;
  if (!plan || run.fault_mono_ns === null) return [];
  const over = (overNs - run.fault_mono_ns) / 1e9;
  const planned = clock(document.phases, run.fault_mono_ns);
  const actual = (ns: number) => Math.min(planned(ns), over);
  const zones = new Map(document.nodes.map(node => [node.name, node.zone]));
  // As in the plan's blast radius: by zones, then by nodes.
  const size = (nodes: string[]) => new Set(nodes.map(node => zones.get(node))).size * 1e6 + nodes.length;
  const faults = borders(plan, actual, over).map(({ segment, edges, steps }): Fault => {
    const groups = sides(edges).all;
    const parts = groups.map(side => side.flatMap(group => plan.groups[group].nodes)).sort((a, b) => size(b) - size(a));
    const even = parts.length !== 2 && size(parts[0]) === size(parts.at(1) ?? parts[0]);
    const directed = [...edges].map(edge => edge.split('>').map(Number));
    const oneWay = directed.every(([a, b]) => !edges.has(`${b}>${a}`));
    const texts = steps.map(step => step.text).filter(Boolean);
    const ramp = texts.length > 1 ? `${texts[0]}, in ${texts.length} steps to ${texts.at(-1)}` : (texts[0] ?? '');
    return {
      from: actual(segment.from_ns),
      until: actual(segment.until_ns),
      kind: segment.treatment,
      hit: parts.slice(even ? 0 : 1).flat(),
      others: even ? [] : parts[0],
      sides: parts,
      partial: groups.flat().length < plan.groups.length,
      oneWay,
      reversed: oneWay && parts[0].includes(plan.groups[directed[0][0]].nodes[0]),
      what: [ramp, scope(segment)].filter(Boolean).join(' '),
      steps,
      repeats: Boolean(segment.period_ns),
    };
  });
  for (const step of plan.processes) {
    const from = actual(step.at_ns);
    if (from >= over) continue;
    const what = step.hook ? `hook ${step.hook}` : [step.what, step.system].filter(Boolean).join(' ');
    faults.push({
      from,
      until: actual(Math.max(step.undo_at_ns, step.at_ns)),
      kind: 'process',
      hit: step.nodes,
      others: [],
      sides: [],
      partial: false,
      oneWay: false,
      reversed: false,
      what,
      steps: [{ at: from, text: '' }],
      repeats: false,
    });
  }
  return faults.filter(fault => fault.until >= fault.from).sort((a, b) => a.from - b.from);
}

export const kPast: Record<string, string> = { kill: 'killed', pause: 'paused', stop: 'stopped', restart: 'restarted' };
// "every process killed", "etcd paused", "hook drain"
export function inWords(fault: Fault): string {
  const [verb, system] = fault.what.split(' ');
  return kPast[verb] ? `${system ?? 'every process'} ${kPast[verb]}` : fault.what;
}

// What is done to processes of several nodes is one if it begins at the same time, and ends within `apart` seconds.
export function together(faults: Fault[], nodes: string[], apart = 1): Fault[] {
  const told: Fault[] = [];
  for (const fault of faults) {
    const same = told.find(
      one =>
        one.kind === 'process' &&
        fault.kind === 'process' &&
        one.what === fault.what &&
        Math.abs(one.from - fault.from) < 1 &&
        Math.abs(one.until - fault.until) < apart,
    );
    if (same)
      Object.assign(same, {
        hit: nodes.filter(node => same.hit.includes(node) || fault.hit.includes(node)),
        until: Math.max(same.until, fault.until),
      });
    else told.push({ ...fault });
  }
  return told;
}
