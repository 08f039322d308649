// Provides the text of the timeline's cursor, and the times at which the arrow keys stop it.
import { accepting, leaders, leadersAt, nodesWhere, ownSignals, unreachable } from './facts';
import type { Run } from './model';
import { failuresAt, outageEdges, wrongWriteTimes } from './services';
import { number } from './words';

// Describes the cluster's state at one time, for the cursor.
export function readOut(run: Run, time: number): string[] {
  const parts = leaders(run).slice(0, 2).map(role => `${role.system} leader: ${leadersAt(role, time)}`);
  if (run.series('app.answers').length) {
    const zones = run.zones.map(zone => [zone, run.answeringIn(zone).at(time)] as const);
    const known = zones.filter(([, n]) => !Number.isNaN(n));
    const least = `${number(known.reduce((sum, [, n]) => sum + n, 0))}${known.length < zones.length ? ' or more' : ''}`;
    const where = known.filter(([, n]) => n > 0).map(([zone, n]) => `${zone} ${n}`);
    parts.push(
      known.length ? `answering instances: ${least} (${where.join(', ') || 'none'})` : 'answering instances: unknown',
    );
  }
  const note = (what: string, names: string[]) =>
    names.length &&
    parts.push(
      `${what}: ${names.slice(0, 6).join(', ')}${names.length > 6 ? ` and ${number(names.length - 6)} more` : ''}`,
    );
  const checks = ownSignals(run).flatMap(({ name, line, yesOrNo }) => (yesOrNo ? [{ node: name, line }] : []));
  note('refusing changes', nodesWhere(accepting(run)[0]?.nodes ?? [], time, v => v === 0));
  note('marked unreachable', nodesWhere(unreachable(run), time, v => v > 0));
  note('unhealthy', nodesWhere(checks, time, v => v === 0));
  note('no data', nodesWhere(checks, time, Number.isNaN));
  const failures = failuresAt(run, time);
  return [...(failures.length || !run.traffic.length ? failures : ['no request failed']), ...parts];
}

export const changes = (run: Run): number[] => {
  const lines = [...leaders(run), ...accepting(run)]
    .flatMap(role => role.nodes.map(member => member.line))
    .concat(
      unreachable(run).map(member => member.line),
      ownSignals(run).flatMap(own => (own.yesOrNo ? [own.line] : [])),
      run.answering([...run.nodes.keys()]),
    );
  const ofClients = [
    ...outageEdges(run).map(({ at }) => at),
    ...run.services.flatMap(service => wrongWriteTimes(run, service).slice(0, 1)),
  ];
  const times = new Set<number>();
  for (const all of [ofClients, ...lines.map(line => line.t)])
    for (const t of all) if (t > run.start && t < run.end) times.add(Math.round(t * 1000) / 1000);
  return [...times].sort((a, b) => a - b);
};
