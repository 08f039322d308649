// Draws the zones on the sides of a fault. The sentence above the diagram has the same content.
import { h, tint } from './dom';
import { ledBefore } from './facts';
import { isWhole } from './faults';
import { groupBy } from './groups';
import type { Run } from './model';
import { isProven } from './proof';
import { number, zoneName } from './words';

const kNamed = 8; // nodes of a zone

// Draws the first partition, if it was complete.
export function map(run: Run): HTMLElement | null {
  const cut = run.faults.find(fault => fault.kind === 'drop' || fault.kind === 'reject');
  if (!cut || !isWhole(cut) || !isProven(run, cut) || run.zones.length > 6) return null;
  return sidesMap(run, cut.sides, node => (ledBefore(run, node, cut.from) ? 'leader' : ''));
}

export function sidesMap(run: Run, sides: string[][], note: (node: string) => string, sign = '✕'): HTMLElement {
  const names = (nodes: string[]) => {
    const named = (node: string) => (note(node) ? `${node} (${note(node)})` : node);
    if (nodes.length <= kNamed) return nodes.map(named).join(' ');
    const notes = [...groupBy(nodes.filter(note), note)];
    const texts = notes.flatMap(([text, all]) => (all.length > 3 ? `${number(all.length)} ${text}` : all.map(named)));
    return [`${number(nodes.length)} nodes`, ...texts].join(' · ');
  };
  const zone = (name: string, nodes: string[]) =>
    h(
      'span',
      { class: `zone ${tint(name)}` },
      h('b', { class: tint(name) }, zoneName(name)),
      names(nodes),
    );
  const side = (nodes: string[]) =>
    run.zones
      .map(name => [name, nodes.filter(node => run.zoneOf(node) === name)] as const)
      .filter(([, list]) => list.length);
  const parts = sides.map(side).flatMap((zones, i) => [
    i ? h('span', { class: 'apart' }, sign) : null,
    h('span', { class: 'side' }, ...zones.map(([name, nodes]) => zone(name, nodes))),
  ]);
  return h('div', { class: 'map', 'aria-hidden': 'true' }, ...parts);
}
