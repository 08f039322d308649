// Selects the lines that the timeline draws: leaders, members that were marked unreachable, and health checks.
import { groupBy, has, once } from './groups';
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

function roles(run: Run, ending: string): Role[] {
  const found: Role[] = [];
  for (const signal of run.signals.filter(name => name.endsWith(ending)))
    for (const { labels, line } of run.series(signal)) {
      let role = found.find(role => role.signal === signal && role.system === labels.system);
      if (!role) found.push((role = { signal, system: labels.system ?? '', nodes: [] }));
      role.nodes.push({ node: labels.node ?? '', line });
    }
  const order = ending === '.leads' ? ['master', 'scheduler', 'coordinator'] : ['scheduler', 'master', 'coordinator'];
  const rank = (role: Role) => order.indexOf(role.signal.split('.')[0]);
  return found.sort((a, b) => rank(a) - rank(b));
}

export const leaders = once((run: Run) => {
  const all = roles(run, '.leads');
  // A master that is also a scheduler has both signals, so keep one role per system.
  return all.filter((role, i) => all.findIndex(other => other.system === role.system) === i);
});
export const accepting = once((run: Run) => roles(run, '.accepts').filter(role => role.signal !== 'launch.accepts'));
export const serving = once((run: Run) => roles(run, '.serves').filter(role => role.signal !== 'component.serves'));

// Returns a line for each member that is 1 while it is marked unreachable. A value of 0 does not prove that it is
// alive.
export const unreachable = once((run: Run): NodeLine[] => {
  const reported = run.signals.includes('member.unreachable');
  const views = run.series(reported ? 'member.unreachable' : 'member.state');
  const unaffected = views.filter(view => has(run.spared, view.labels.seen_by));
  const members = groupBy(unaffected.length ? unaffected : views, series => series.labels.node);
  return [...members].map(([node, all]) => ({ node, line: agreed(all.map(series => series.line), reported) }));
});

// Combines the observers' views. The result is 1 only if all observers with data agree, as in expectations.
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
  signal: string;
  name: string; // includes the polling node, if there is one
  line: Line;
  zone?: string; // the polling node's zone
  yesOrNo: boolean; // a health check: 1 is healthy
  late: number; // seconds for which an answer may still reflect an earlier state
}
// Returns the user-defined signals: SIGNAL.ok, SIGNAL.latency_ms and SIGNAL.value.
export const ownSignals = once((run: Run): OwnSignal[] => {
  const known = /^(master|member|app|scheduler|coordinator|component|write|launch|net|probe|process|testbed)\./;
  const isService = (signal: string) => run.services.some(({ name }) => signal.startsWith(`${name}.`));
  const own = run.signals.filter(name => !known.test(name) && !isService(name) && !/\.(firing|preexisting)$/.test(name));
  return own.flatMap(signal =>
    run.series(signal).map(({ labels, line, stale }) => ({
      signal,
      name: labels.node ? `${signal} ${labels.node}` : signal,
      line,
      zone: labels.node && run.zoneOf(labels.node),
      yesOrNo: signal.endsWith('.ok'),
      late: stale,
    })),
  );
});

// Returns the gaps of more than a second in which the line has no data.
export const unseen = (run: Run, line: Line) =>
  [
    { from: run.start, until: Math.min(line.t[0] ?? run.end, run.end) },
    ...line.spans(Number.isNaN, run.start, run.end),
  ].filter(stretch => length(stretch) > 1);

export interface Overlap extends Span {
  role: Role;
  nodes: string[];
  most: number; // upper bound of its length in seconds, given the polling interval
}

// Returns the time ranges in which several nodes claim to be the leader.
export function overlaps(role: Role, until: number): Overlap[] {
  const lines = role.nodes.map(member => member.line);
  return count(lines, 'above')
    .spans(n => n > 1, -Infinity, until)
    .map(span => {
      const both = role.nodes.filter(member => member.line.at(span.from) > 0);
      // The new leader may have started right after its last sample as a follower.
      const began = Math.max(...both.map(({ line }) => line.seen[line.index(span.from) - 1] ?? -Infinity));
      return { ...span, role, nodes: both.map(member => member.node), most: span.until - Math.min(began, span.from) };
    });
}

// Returns the requested number of instances.
export function replicas(run: Run): number {
  // The variable has only the canaries.
  const reported = run.document.report.workloads?.length ? undefined : run.document.run.variables.replicas;
  return reported ?? run.answering([...run.nodes.keys()]).at(Math.min(-0.01, run.end));
}

// Returns the nodes whose value at that time passes the test.
export const nodesWhere = (lines: NodeLine[], time: number, test: (value: number) => boolean) =>
  lines.filter(member => test(member.line.at(time))).map(member => member.node);

// Returns whether the node led the first system just before that time.
export const ledBefore = (run: Run, node: string, time: number) =>
  nodesWhere(leaders(run)[0]?.nodes ?? [], time - 0.01, v => v > 0).includes(node);

// Returns the leaders at a time as "m1 and m2", "none" or "unknown".
export function leadersAt(role: Role, time: number): string {
  const now = nodesWhere(role.nodes, time, v => v > 0);
  if (now.length) return list(now).join('');
  return role.nodes.some(member => Number.isNaN(member.line.at(time))) ? 'unknown' : 'none';
}
