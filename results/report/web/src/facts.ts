// What the signals say, put together: who led, who was given up, and by whom, who took changes, what answered.
import { count, length, Line, type Span } from './line';
import type { Run } from './model';
import { list } from './words';

export interface NodeLine {
  node: string;
  line: Line;
}
export interface Role {
  signal: string; // "master.leads"
  system: string;
  nodes: NodeLine[];
}

// The same for every caller, and asked for with each movement of the pointer.
function once<T>(make: (run: Run) => T): (run: Run) => T {
  const known = new WeakMap<Run, T>();
  return run => {
    if (!known.has(run)) known.set(run, make(run));
    return known.get(run)!;
  };
}

function roles(run: Run, ending: string): Role[] {
  const found: Role[] = [];
  for (const signal of run.signals.filter(name => name.endsWith(ending)))
    for (const { labels, line } of run.series(signal)) {
      let role = found.find(one => one.signal === signal && one.system === labels.system);
      if (!role) found.push((role = { signal, system: labels.system ?? '', nodes: [] }));
      role.nodes.push({ node: labels.node ?? '', line });
    }
  const order = ending === '.leads' ? ['master', 'scheduler', 'coordinator'] : ['scheduler', 'master', 'coordinator'];
  const rank = (role: Role) => order.indexOf(role.signal.split('.')[0]);
  return found.sort((a, b) => rank(a) - rank(b));
}

export const leaders = once(run => {
  const all = roles(run, '.leads');
  // Where masters schedule too, they lead both.
  return all.filter((one, i) => all.findIndex(other => other.system === one.system) === i);
});
export const accepting = once(run => roles(run, '.accepts').filter(role => role.signal !== 'launch.accepts'));
export const serving = once(run => roles(run, '.serves').filter(role => role.signal !== 'component.serves'));

// How members look to those who were not cut off themselves.
const views = once(run => {
  const told = run.signals.includes('member.unreachable');
  const all = run.series(told ? 'member.unreachable' : 'member.state');
  const spared = new Set(run.spared);
  const outside = all.filter(one => spared.has(one.labels.seen_by));
  return { told, seen: outside.length ? outside : all };
});
// Who they are.
export const judges = once(run =>
  views(run).seen.every(({ labels }) => run.nodes.get(labels.seen_by)?.roles.includes('master')) ? 'masters' : 'others',
);
// 1 while they have given the node up. Else it may still be dead, and no member.
export const givenUp = once((run): NodeLine[] => {
  const lines = new Map<string, Line[]>();
  const { told, seen } = views(run);
  for (const { labels, line } of seen) {
    const known = lines.get(labels.node);
    if (known) known.push(line);
    else lines.set(labels.node, [line]);
  }
  return [...lines].map(([node, all]) => ({ node, line: agreed(all, told) }));
});

// What all of those say who know it, as predictions ask for it.
function agreed(views: Line[], above: boolean): Line {
  const yes = count(views, above ? 'above' : 'zero');
  const no = count(views, above ? 'zero' : 'above');
  const t = [...new Set([...yes.t, ...no.t])].sort((a, b) => a - b);
  const v = t.map(time => {
    const [up, down] = [yes.at(time), no.at(time)];
    return up + down === 0 ? NaN : Number(down === 0);
  });
  return new Line(Float64Array.from(t), Float64Array.from(v), Float64Array.from(t));
}

export interface OwnSignal {
  name: string; // with the node that asks, if it is one
  line: Line;
  zone?: string; // of that node
  yesOrNo: boolean; // 1 is good
  late: number; // seconds after which an answer may still tell of what was before
}
// Checks of the user's own service: SIGNAL.ok, SIGNAL.latency_ms and SIGNAL.value.
export const ownSignals = once((run): OwnSignal[] => {
  const known = /^(master|member|app|scheduler|coordinator|component|write|launch|net|testbed)\./;
  const own = run.signals.filter(name => !known.test(name));
  return own.flatMap(signal =>
    run.series(signal).map(({ labels, line, stale }) => ({
      name: labels.node ? `${signal} ${labels.node}` : signal,
      line,
      zone: labels.node && run.zoneOf(labels.node),
      yesOrNo: signal.endsWith('.ok'),
      late: stale,
    })),
  );
});

// Stretches of more than a second in which nobody knew the value.
export const unseen = (run: Run, line: Line) =>
  [
    { from: run.start, until: Math.min(line.t[0] ?? run.end, run.end) },
    ...line.spans(Number.isNaN, run.start, run.end),
  ].filter(one => length(one) > 1);

export interface Overlap extends Span {
  role: Role;
  nodes: string[];
  most: number; // seconds, given how far apart the observations are
}

// Stretches in which several say that they lead.
export function overlaps(role: Role, until: number): Overlap[] {
  return count(
    role.nodes.map(one => one.line),
    'above',
  )
    .spans(n => n > 1, -Infinity, until)
    .map(span => {
      const both = role.nodes.filter(one => one.line.at(span.from) > 0);
      // The one may have begun right after it was last seen not to lead, the other have ended when next asked.
      const began = Math.max(...both.map(({ line }) => line.seen[line.index(span.from) - 1] ?? -Infinity));
      return { ...span, role, nodes: both.map(one => one.node), most: span.until - Math.min(began, span.from) };
    });
}

// How many instances were asked for.
export function replicas(run: Run): number {
  const told = run.document.run.variables.replicas;
  return told ?? run.answering([...run.nodes.keys()]).at(Math.min(-0.01, run.end));
}

// "m1 and m2", "nobody", or that it is not known.
export function leadersAt(role: Role, time: number): string {
  const now = role.nodes.filter(one => one.line.at(time) > 0).map(one => one.node);
  if (now.length) return list(now).join('');
  return role.nodes.some(one => Number.isNaN(one.line.at(time))) ? 'not known' : 'nobody';
}

export const longest = (spans: Span[]) => Math.max(0, ...spans.map(length));
