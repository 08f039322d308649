// Reconstructs the faults from the windows of the plan's fault schedules.
import type { Document, Plan, Segment } from './data';
import { groupBy, has } from './groups';
import type { Span } from './line';

export type Kind = 'drop' | 'reject' | 'impair' | 'process';

export interface Fault extends Span {
  kind: Kind;
  // The affected nodes. For a packet fault, these are all sides but the largest, or all sides if none is the largest.
  hit: string[];
  others: string[];
  sides: string[][]; // the largest first; each is separated from all others
  partial: boolean; // some nodes still reach both sides
  oneWay: boolean; // only packets sent by `hit` (or by `others`, if `reversed`) were affected
  reversed: boolean;
  what: string; // "", or "on TCP port 5050", "in network 2", "delay 50ms", "kill"
  repeats: boolean; // the fault is flapping
}

// Returns whether the fault is a complete partition: all packets, both directions, without interruption.
export const isWhole = ({ kind, what, oneWay, partial, repeats }: Fault) =>
  (kind === 'drop' || kind === 'reject') && !what && !oneWay && !partial && !repeats;

const kProtocols: Record<number, string> = { 1: 'ICMP', 6: 'TCP', 17: 'UDP', 58: 'ICMPv6', 132: 'SCTP' };

function scope(segment: Segment): string {
  const { protocol, ports, source_ports, destination_ports, network, larger_than, pods } = segment.scope;
  const ranges: number[][] = [ports, source_ports, destination_ports].flat().filter(Boolean);
  const name = protocol ? (kProtocols[protocol] ?? `protocol ${protocol}`) : '';
  const texts = ranges.map(([a, b]) => (a === b ? `${a}` : `${a} to ${b}`));
  const several = texts.length > 1 || texts[0]?.includes(' ');
  const packets = texts.length
    ? `on ${name ? name + ' ' : ''}port${several ? 's' : ''} ${texts.join(', ')}`
    : name && `by ${name}`;
  return [
    pods && `for ${pods}`,
    packets,
    larger_than && `over ${larger_than} bytes`,
    network && `in network ${network}`,
  ]
    .filter(Boolean)
    .join(' ');
}

// Returns a function that converts planned times to actual seconds, because a phase may have ended earlier or later.
function clock(phases: Document['phases'], zero: number) {
  return (ns: number) => {
    const ended = phases.find(p => p.planned_until_ns === ns);
    if (ended?.until_mono_ns) return (ended.until_mono_ns - zero) / 1e9;
    const around = phases.find(p => p.planned_from_ns <= ns && ns < p.planned_until_ns);
    const most = around?.until_mono_ns ? (around.until_mono_ns - zero) / 1e9 : Infinity;
    return Math.min(ns / 1e9, most);
  };
}

interface Boundary {
  segment: Segment;
  edges: Set<string>; // "sender>receiver", groups
  steps: string[]; // the impairments, such as "delay 50ms, loss 1%"; a ramp has several
}

const withoutNumbers = (steps: string[]) => steps.at(-1)!.replace(/[\d.]+/g, '');

// Groups the segments before `over` that have the same treatment and time, and merges the steps of a ramp.
function boundaries(plan: Plan, actual: (ns: number) => number, over: number): Boundary[] {
  const found = new Map<string, Boundary>();
  for (const group of plan.groups)
    for (const entry of group.schedule)
      for (const segment of entry.segments) {
        if (actual(segment.from_ns) >= over) continue;
        const key = JSON.stringify([
          segment.treatment,
          segment.impairment,
          scope(segment),
          segment.from_ns,
          segment.until_ns,
          segment.period_ns,
        ]);
        let boundary = found.get(key);
        const text = (plan.impairments[segment.impairment ?? -1]?.text ?? '').replaceAll('+-', '±');
        if (!boundary) found.set(key, (boundary = { segment: { ...segment }, edges: new Set(), steps: [text] }));
        boundary.edges.add(
          entry.direction === 'egress' ? `${group.group}>${entry.peer}` : `${entry.peer}>${group.group}`,
        );
      }
  const merged: Boundary[] = [];
  for (const boundary of [...found.values()].sort((a, b) => a.segment.from_ns - b.segment.from_ns)) {
    const before = merged.find(
      other =>
        other.segment.until_ns === boundary.segment.from_ns &&
        other.segment.treatment === boundary.segment.treatment &&
        scope(other.segment) === scope(boundary.segment) &&
        // A different delay is the next step of a ramp, whereas a loss after a delay is another fault.
        withoutNumbers(other.steps) === withoutNumbers(boundary.steps) &&
        [...other.edges].sort().join() === [...boundary.edges].sort().join(),
    );
    if (before) {
      before.segment.until_ns = boundary.segment.until_ns;
      before.steps.push(...boundary.steps);
    } else merged.push(boundary);
  }
  return merged.flatMap(split);
}

// Sorts groups into sides. Groups are on the same side if they are separated from the same peers.
function sides(edges: Set<string>) {
  const lost = new Map<number, Set<number>>();
  for (const edge of edges) {
    const [a, b] = edge.split('>').map(Number);
    lost.set(a, (lost.get(a) ?? new Set()).add(b));
    lost.set(b, (lost.get(b) ?? new Set()).add(a));
  }
  const groups = [...lost.keys()].sort((a, b) => a - b);
  const all = [...groupBy(groups, group => [...lost.get(group)!].sort().join()).values()];
  return { all, areApart: all.every(side => side.length + lost.get(side[0])!.size === lost.size) };
}

// Splits independent partitions, such as a|b and c|d, that were grouped because they begin and end together.
function split(boundary: Boundary): Boundary[] {
  const edges = [...boundary.edges];
  const [first] = edges[0].split('>');
  const [own, others] = [true, false].map(is => edges.filter(edge => edge.split('>').includes(first) === is));
  if (!others.length || sides(boundary.edges).areApart) return [boundary];
  return [{ ...boundary, edges: new Set(own) }, ...split({ ...boundary, edges: new Set(others) })];
}

// Returns the faults that began. `overNs` is the time on the controller's clock from which no fault was in force.
export function readFaults(document: Document, overNs: number): Fault[] {
  const { plan, run } = document;
  if (!plan || run.fault_mono_ns === null) return [];
  const over = (overNs - run.fault_mono_ns) / 1e9;
  const planned = clock(document.phases, run.fault_mono_ns);
  const actual = (ns: number) => Math.min(planned(ns), over);
  const zones = new Map(document.nodes.map(node => [node.name, node.zone]));
  // Compare sides by zones and then by nodes, as the plan's blast radius does.
  const size = (nodes: string[]) => new Set(nodes.map(node => zones.get(node))).size * 1e6 + nodes.length;
  const faults = boundaries(plan, actual, over).map(({ segment, edges, steps }): Fault => {
    const groups = sides(edges).all;
    const parts = groups.map(side => side.flatMap(group => plan.groups[group].nodes)).sort((a, b) => size(b) - size(a));
    const even = parts.length !== 2 && size(parts[0]) === size(parts.at(1) ?? parts[0]);
    const directed = [...edges].map(edge => edge.split('>').map(Number));
    const oneWay = directed.every(([a, b]) => !edges.has(`${b}>${a}`));
    const texts = steps.filter(Boolean);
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
      repeats: Boolean(segment.period_ns),
    };
  });
  for (const step of plan.processes) {
    const from = actual(step.at_ns);
    if (from >= over) continue;
    const what = step.hook ? `hook ${step.hook}` : [step.what, step.part ?? step.system].filter(Boolean).join(' ');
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
      repeats: false,
    });
  }
  return faults.filter(fault => fault.until >= fault.from).sort((a, b) => a.from - b.from);
}

export const kPast: Record<string, string> = {
  kill: 'killed',
  pause: 'paused',
  stop: 'stopped',
  restart: 'restarted',
  'disk-stall': 'stalled',
};
// Returns what a node fault acts on if it names no system.
export const wholeTarget = (verb: string) => (verb.startsWith('disk-') ? 'every disk' : 'every process');
// Describes a process fault, such as "every process killed", "etcd paused" or "hook drain".
export function describeProcessFault(fault: Fault): string {
  const [verb, ...target] = fault.what.split(' ');
  return kPast[verb] ? `${target.join(' ') || wholeTarget(verb)} ${kPast[verb]}` : fault.what;
}

// Merges equal process faults of several nodes that begin together and end within `apart` seconds of each other.
export function together(faults: Fault[], nodes: string[], apart = 1): Fault[] {
  const merged: Fault[] = [];
  for (const fault of faults) {
    const same = merged.find(
      other =>
        other.kind === 'process' &&
        fault.kind === 'process' &&
        other.what === fault.what &&
        Math.abs(other.from - fault.from) < 1 &&
        Math.abs(other.until - fault.until) < apart,
    );
    if (same)
      Object.assign(same, {
        hit: nodes.filter(node => has(same.hit, node) || has(fault.hit, node)),
        until: Math.max(same.until, fault.until),
      });
    else merged.push({ ...fault });
  }
  return merged;
}
