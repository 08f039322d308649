// The report's view of a run, with times in seconds since the fault and signals by name.
import type { Document, Node } from './data';
import { readFaults, type Fault } from './faults';
import { groupBy, has } from './groups';
import { length, Line, overlaps, sum, type Span } from './line';
import { kNeverLost, list, number, span, verdictWord } from './words';

export class Series {
  private read?: Line;
  constructor(
    readonly data: Document['series'][0],
    private readonly late: number,
  ) {}

  get labels() {
    return this.data.labels;
  }
  // Returns the seconds after which a value is stale.
  get stale() {
    return this.data.stale_ms / 1000;
  }
  // Parses the series on first use, because most series of a large run are never displayed.
  get line(): Line {
    return (this.read ??= Line.read(JSON.parse(`[${this.data.segments}]`), this.data.stale_ms, this.late));
  }
}

const kWhile = 10; // seconds; a fault's effects may appear this long after its end

const kSameInstant = 0.5; // seconds; phase and fault boundaries this close count as simultaneous

// The reference point of a relative time: the start or the end of a fault.
interface Origin {
  at: number;
  healed: boolean;
  noun?: string; // of the fault that began then, if that is not the first
}

const nounOf = (fault?: Fault) => (fault?.kind === 'drop' || fault?.kind === 'reject' ? 'partition' : 'fault');

// Text with the names of zones in their colours.
export type Rich = (string | { text: string; zone?: string; strong?: boolean })[];

export class Run {
  readonly faults: Fault[];
  readonly planned: boolean; // the plan has at least one fault
  readonly late: number; // seconds from T, the start of the first fault phase, to the first fault
  readonly nodes = new Map<string, Node>();
  readonly zones: string[];
  readonly start: number;
  readonly end: number;
  readonly heal: number; // the end of the last fault, or of the run if there was none
  readonly spared: string[]; // the nodes that no fault affected; all nodes if each was affected
  private readonly bySignal: Map<string, Series[]>;
  private readonly answers = new Map<string, Line>();

  constructor(readonly document: Document) {
    const { plan, phases } = document;
    this.planned = Boolean(plan?.processes.length || plan?.groups.some(group => group.schedule.length));
    const instants = phases.flatMap(phase => [phase.from_mono_ns, phase.until_mono_ns]).filter(ns => ns !== null);
    const times = instants.length
      ? instants
      : [document.run.started_mono_ns, ...document.events.map(event => event.at_mono_ns)];
    // The last phase has no faults. It begins earlier than planned if another phase ended early.
    const faults = readFaults(document, phases.at(-1)?.from_mono_ns ?? Math.max(...times));
    this.late = faults[0]?.from ?? 0;
    for (const node of document.nodes) this.nodes.set(node.name, node);
    this.zones = [...new Set(document.nodes.map(node => node.zone))];
    const series = document.series.map(data => new Series(data, this.late));
    this.bySignal = groupBy(series, ({ data }) => data.signal);
    this.start = this.seconds(Math.min(...times));
    this.end = Math.max(this.start + 1, this.seconds(Math.max(...times)));
    this.faults = faults.map(fault => ({ ...fault, from: fault.from - this.late, until: fault.until - this.late }));
    const healed = Math.max(0, ...this.faults.map(fault => fault.until));
    this.heal = faults.length ? Math.min(this.end, healed) : this.end;
    const all = [...this.nodes.keys()],
      spared = all.filter(node => !this.isHit(node));
    this.spared = spared.length ? spared : all;
  }

  // Returns the verdict, or "unfinished" in a backup that was made while the run was in progress.
  get verdict(): string {
    const { verdict, reason } = this.document.run;
    return verdict === 'running' && reason ? 'unfinished' : verdictWord(verdict, reason);
  }

  // Returns whether the page shows zones and outliers instead of all nodes, as Digest::is_large() does.
  get isLarge(): boolean {
    return this.nodes.size > 24;
  }

  // Returns whether the record ends before the run does.
  get isOpen(): boolean {
    return ['running', 'unfinished', 'interrupted'].includes(this.verdict);
  }

  seconds(monoNs: number): number {
    return (monoNs - (this.document.run.fault_mono_ns ?? this.document.run.started_mono_ns)) / 1e9 - this.late;
  }

  get services() {
    return this.document.report.services ?? [];
  }
  get traffic() {
    return this.document.traffic ?? [];
  }

  get signals(): string[] {
    return [...this.bySignal.keys()];
  }
  series(signal: string, test: (labels: Record<string, string>) => boolean = () => true): Series[] {
    return (this.bySignal.get(signal) ?? []).filter(series => test(series.labels));
  }

  // Returns whether a fault was in force during `when`, or up to `late` seconds before.
  isFaulty(when: Span, late = 0, test: (fault: Fault) => boolean = () => true): boolean {
    return this.faults.some(
      fault => test(fault) && overlaps(when, { from: fault.from, until: fault.until + Math.max(late, 0.001) }),
    );
  }
  // Returns whether a fault was in force within `late` seconds of the start of `when`, and so may be its cause.
  isExplained(when: Span, late: number): boolean {
    return this.isFaulty({ from: when.from, until: Math.min(when.until, when.from + late) }, late);
  }
  // Returns whether a fault can explain the node's state during `when`: the fault affected the node (an impairment or a
  // partial partition affects both sides), and `line` has not been healthy for kWhile since the fault ended.
  isTouched(node: string, when: Span, line: Line, isWell: (value: number) => boolean): boolean {
    return this.faults.some(
      ({ kind, partial, hit, others, from, until }) =>
        (has(hit, node) || ((kind === 'impair' || partial) && has(others, node))) &&
        from < when.until &&
        !line.spans(isWell, until, when.from).some(well => length(well) > kWhile),
    );
  }
  // Returns whether the node was partitioned or had a process fault.
  isHit(node: string, when: Span = { from: this.start, until: this.end }): boolean {
    return this.isFaulty(when, 0, ({ kind, hit }) => kind !== 'impair' && has(hit, node));
  }

  // Returns whether an impairment lay between the two nodes.
  isImpaired(a: string, b: string): boolean {
    const lies = ({ hit, others }: Fault) =>
      (has(hit, a) && has(others, b)) || (has(hit, b) && has(others, a));
    return this.faults.some(fault => fault.kind === 'impair' && lies(fault));
  }

  zoneOf(node: string): string {
    return this.nodes.get(node)?.zone ?? '';
  }

  // Names a set of nodes, such as "zone b", "zones a and c", "m1" or "7 nodes".
  place(nodes: string[]): Rich {
    const wanted = new Set(nodes);
    const zones = this.zones.filter(zone => nodes.some(node => this.zoneOf(node) === zone));
    const whole = zones.every(zone => this.document.nodes.every(node => node.zone !== zone || wanted.has(node.name)));
    const named: Rich = zones.filter(zone => zone !== kNeverLost).map(zone => ({ text: zone, zone }));
    const rest = named.length < zones.length ? ['the rest'] : [];
    if (whole && named.length) return [named.length > 1 ? 'zones ' : 'zone ', ...list([...named, ...rest])];
    const where = this.isLarge && zones.length === 1 ? [' of zone ', { text: zones[0], zone: zones[0] }] : [];
    return nodes.length > 5 ? [`${number(nodes.length)} nodes`, ...where] : this.names(nodes);
  }
  names(nodes: string[]): Rich {
    const shown = nodes.length > 5 ? nodes.slice(0, 4) : nodes;
    const names: Rich = shown.map(node => ({ text: node, zone: this.zoneOf(node) }));
    return list(shown.length < nodes.length ? [...names, `${nodes.length - shown.length} more`] : names) as Rich;
  }

  // Formats a time relative to the newest fault in force or the newest heal, such as "after 3.5 s", "3.5 s after the
  // partition at 30 s" or "4.3 s after the heal".
  when(time: number): string {
    if (!this.faults.length) return `${span(time - this.start)} into the run`;
    const { at, healed, noun = this.noun } = this.newest(time);
    const took = time - at;
    if (took < -0.005) return `${span(took)} before the ${this.noun}`;
    const isOther = Math.abs(at - (healed ? this.heal : 0)) > kSameInstant;
    const which = isOther ? ` at ${span(at)}` : '';
    if (healed && took < 0.005) return `${this.noun === 'partition' ? 'at the heal' : 'as the fault ended'}${which}`;
    if (healed) return `${this.afterHeal(took)}${which}`;
    if (took < 0.05) return `at the start of the ${noun}${which}`;
    return which ? `${span(took)} after the ${noun}${which}` : `after ${span(took)}`;
  }
  private newest(time: number): Origin {
    const begun = this.faults.filter(({ from }) => from < time + 0.005);
    const ended = Math.max(...begun.map(({ until }) => until));
    if (begun.length && ended <= time && ended < this.end) return { at: ended, healed: true };
    const from = Math.max(0, ...begun.filter(({ until }) => until > time).map(fault => fault.from));
    if (from < kSameInstant) return { at: 0, healed: false };
    const fault = begun.findLast(other => other.from === from)!;
    const isNamed = fault.kind === 'process' && /^\w+$/.test(fault.what);
    return { at: from, healed: false, noun: isNamed ? fault.what : nounOf(fault) };
  }
  afterHeal(seconds: number): string {
    return `${span(seconds)} after the ${this.noun === 'partition' ? 'heal' : 'fault ended'}`;
  }
  get noun(): 'partition' | 'fault' {
    return nounOf(this.faults[0]);
  }

  // Returns the number of instances that answer on these nodes. It is unknown wherever one instance is.
  answering(nodes: string[]): Line {
    const key = nodes.join('\n');
    let line = this.answers.get(key);
    if (!line) {
      const wanted = new Set(nodes);
      const own = this.series('app.answers', labels => wanted.has(labels.node));
      line = sum(own.map(series => series.line.mortal));
      this.answers.set(key, line);
    }
    return line;
  }
  answeringIn(zone: string): Line {
    return this.answering([...this.nodes.keys()].filter(node => this.zoneOf(node) === zone));
  }
}

export const strong = (text: string) => ({ text, strong: true });
export const plain = (rich: Rich) => rich.map(part => (typeof part === 'string' ? part : part.text)).join('');
