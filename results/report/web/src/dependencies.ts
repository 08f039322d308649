// Draws the dependency map: a box for each component with its zones, and an arrow from each client to its server.
import { Graph, layout, type Point } from '@dagrejs/dagre';
import type { Component, Dependency, DependencyMap, Document } from './data';
import {
  disclosure,
  fit,
  foldedRows,
  h,
  headedTable,
  hintLine,
  s,
  scrollRegion,
  tableRow,
  tint,
  titledSection,
  tooltip,
  wide,
} from './dom';
import { groupBy } from './groups';
import type { Run } from './model';
import { count, number, zoneName } from './words';

// A larger picture is illegible, and its layout takes seconds. The table has the rest.
const kMostBoxes = 60;
const kMostArrows = 120;
const kMostZones = 6; // in a box
const kTableRows = 30;
// Pixels.
const kLongestName = 150;
const kLongestZone = 70;
const kPadding = 7;
const kBoxHeight = 46;
const kLabel = { width: 74, height: 17 };
const kLeastScale = 0.8; // a picture that is still too wide scrolls

const kLegend = {
  plain: 'client to server',
  single: 'seen in one zone only',
  crossed: 'crossed the fault',
  suspect: 'suspect',
};
type Style = keyof typeof kLegend;
const kStyles = Object.keys(kLegend) as Style[];

// All dependencies of one client on one server. The first is the most important.
type Arrow = Dependency[];
type Box = Point & { width: number; height: number }; // the point is its centre
type Course = Point & { points: Point[] }; // the point is the centre of its label

function styleOf({ suspect, routes, only_zone }: Dependency): Style {
  if (suspect) return 'suspect';
  if (routes.some(route => route.crosses_fault)) return 'crossed';
  return only_zone ? 'single' : 'plain';
}

const suspectLabel = ({ suspect }: Dependency) => (suspect ? `suspect ${suspect}` : '');

// Returns as many arrows as a picture can hold. The map lists the most important dependencies first.
export function drawnArrows(map: DependencyMap): Arrow[] {
  const boxes = new Set<number>();
  const arrows: Arrow[] = [];
  for (const arrow of groupBy(map.dependencies, ({ client, server }) => `${client} ${server}`).values()) {
    const { client, server } = arrow[0];
    if (arrows.length === kMostArrows || new Set([...boxes, client, server]).size > kMostBoxes) continue;
    boxes.add(client).add(server);
    arrows.push(arrow);
  }
  return arrows;
}

// Removes what all zones' names begin with, so that "eu-west-1a" becomes "1a".
export function shortZone(zone: string, zones: string[]): string {
  const words = zone.split(/(?<=-)/);
  const own = words.findIndex((_, i) => !zones.every(other => other.startsWith(words.slice(0, i + 1).join(''))));
  return words.slice(own).join('');
}

// The ports tell components with the same name apart.
function nameOf(map: DependencyMap, index: number): string {
  const { name, ports } = map.components[index];
  const isShared = map.components.some((other, i) => i !== index && other.name === name);
  return isShared && ports.length ? `${name}:${ports.join(',')}` : name;
}

// Returns the second line of a box.
function chips({ kind, zones }: Component, all: string[]): { text: string; zone?: string }[] {
  if (!zones.length) return [{ text: kind === 'service' ? 'clients' : 'outside' }];
  if (zones.length > kMostZones) return [{ text: count(zones.length, 'zone') }];
  return zones.map(({ zone, nodes }) => ({
    zone,
    text: fit(shortZone(zoneName(zone), all), kLongestZone, true) + (nodes > 1 ? ` ×${number(nodes)}` : ''),
  }));
}

// Draws a box with its corner at the origin.
function drawBox(map: DependencyMap, index: number, hitZones: string[]) {
  const component = map.components[index];
  const name = nameOf(map, index);
  const shownName = fit(name, kLongestName, true);
  const parts: SVGElement[] = [s('text', { x: kPadding, y: 17 }, shownName)];
  let x = kPadding;
  for (const { text, zone } of chips(component, map.zones)) {
    const width = wide(text, true) + 8;
    const style = `chip ${tint(zone)} ${zone && hitZones.includes(zone) ? 'hit' : ''}`;
    const label = s('text', { x: x + width / 2, y: 36.5 }, text);
    parts.push(s('g', { class: style }, s('rect', { x, y: 24, width, height: 16, rx: 3 }), label));
    x += width + 3;
  }
  const width = Math.max(x - 3, kPadding + wide(shownName, true)) + kPadding;
  const element = s(
    'g',
    { class: `box is-${component.kind}`, tabindex: 0 },
    tooltip([name, component.examples.join(', ')].filter(Boolean).join(': ')),
    s('rect', { width, height: kBoxHeight, rx: 5 }),
    ...parts,
  );
  return { index, width, element };
}

// Returns an SVG path between the facing sides of two boxes, through the inner points of the layout.
function curve(from: Box, to: Box, points: Point[]): string {
  const side = Math.sign(to.x - from.x);
  // Arrows fan out over the side, so that their heads do not hide each other.
  const end = (box: Box, direction: number, next: Point) => ({
    x: box.x + (direction * box.width) / 2,
    y: box.y + (Math.tanh((next.y - box.y) / (2 * kBoxHeight)) * kBoxHeight) / 3,
  });
  const inner = points.slice(1, -1);
  const all = [end(from, side, inner[0]), ...inner, end(to, -side, inner.at(-1)!)];
  const steps = all.slice(1).map(({ x, y }, i) => {
    const middle = (all[i].x + x) / 2;
    return `C${middle} ${all[i].y} ${middle} ${y} ${x} ${y}`;
  });
  return `M${all[0].x} ${all[0].y}${steps.join('')}`;
}

// Connections among the instances of one component are a loop on top of its box.
const loop = ({ x, y, width, height }: Box) => `M${x + width / 2 - 30} ${y - height / 2}c-4 -19 24 -19 20 0`;

function describe(map: DependencyMap, dependency: Dependency): string[] {
  const { client, server, protocol, port, routes, dropped } = dependency;
  const route = ({ from, to }: Dependency['routes'][0]) => `${zoneName(from)} → ${zoneName(to) || 'outside'}`.trim();
  return [
    nameOf(map, client),
    map.components[server].name,
    port ? `${protocol} ${port}` : protocol,
    routes.map(each => route(each) + (each.crosses_fault ? ' ✕' : '')).join(', '),
    [suspectLabel(dependency), dropped > 0 && `${count(dropped, 'packet')} dropped`].filter(Boolean).join(', '),
  ];
}

function drawArrow(map: DependencyMap, arrow: Arrow, graph: Graph) {
  const [first] = arrow;
  const [from, to]: Box[] = [graph.node(String(first.client)), graph.node(String(first.server))];
  const course: Course | undefined = graph.edge(String(first.client), String(first.server));
  const style = styleOf(first);
  const label = course ?? { x: from.x + (from.width - kLabel.width) / 2 - 32, y: from.y - from.height / 2 - 9 };
  const element = s(
    'g',
    { class: `arrow ${style}` },
    tooltip(arrow.map(dependency => describe(map, dependency).filter(Boolean).join(' · ')).join('\n')),
    s('path', { d: course ? curve(from, to, course.points) : loop(from), 'marker-end': `url(#head-${style})` }),
    style === 'suspect' && s('rect', { ...kLabel, x: label.x - kLabel.width / 2, y: label.y - kLabel.height / 2 }),
    style === 'suspect' && s('text', { x: label.x, y: label.y + 4 }, suspectLabel(first)),
  );
  return { ends: [first.client, first.server], element };
}

function arrowHead(style: Style): SVGElement {
  const size = { markerUnits: 'userSpaceOnUse', markerWidth: 9, markerHeight: 9, refX: 7.5, refY: 4.5 };
  const tip = s('path', { d: 'M0 0L9 4.5L0 9' });
  return s('marker', { id: `head-${style}`, class: style, orient: 'auto', ...size }, tip);
}

type DrawnBox = ReturnType<typeof drawBox>;
type DrawnArrow = ReturnType<typeof drawArrow>;

export function laidOut(boxes: { index: number; width: number }[], arrows: Arrow[]): Graph {
  const graph = new Graph();
  graph.setGraph({ rankdir: 'LR', nodesep: 18, edgesep: 6, ranksep: 64, marginx: 3, marginy: 30 });
  for (const { index, width } of boxes) graph.setNode(String(index), { width, height: kBoxHeight });
  for (const [first] of arrows) {
    if (first.client === first.server) continue;
    // The weight keeps a suspect's arrow short and straight.
    const label = { ...kLabel, labelpos: 'c', weight: 8 };
    graph.setEdge(String(first.client), String(first.server), first.suspect ? label : {});
  }
  layout(graph);
  return graph;
}

// While a box has the pointer or the focus, all but its neighbours fade.
function fadeOthersOnFocus(boxes: DrawnBox[], arrows: DrawnArrow[]) {
  const choose = (index?: number) => {
    const near = arrows.filter(({ ends }) => index === undefined || ends.includes(index));
    for (const arrow of arrows) arrow.element.classList.toggle('faded', !near.includes(arrow));
    for (const box of boxes) box.element.classList.toggle('faded', !near.some(({ ends }) => ends.includes(box.index)));
  };
  for (const { index, element } of boxes) {
    element.onmouseenter = element.onfocus = () => choose(index);
    element.onmouseleave = element.onblur = () => choose();
  }
}

function picture(map: DependencyMap, arrows: Arrow[], hitZones: string[]): SVGElement {
  const used = new Set(arrows.flatMap(([{ client, server }]) => [client, server]));
  const boxes = [...used].map(index => drawBox(map, index, hitZones));
  const graph = laidOut(boxes, arrows);
  for (const { index, element } of boxes) {
    const { x, y, width, height }: Box = graph.node(String(index));
    element.setAttribute('transform', `translate(${x - width / 2} ${y - height / 2})`);
  }
  const lines = arrows.map(arrow => drawArrow(map, arrow, graph)).reverse(); // the most important on top
  fadeOthersOnFocus(boxes, lines);
  const { width, height } = graph.graph();
  return s(
    'svg',
    { id: 'graph', viewBox: `0 0 ${width} ${height}`, style: `max-width:${width}px;--least:${width * kLeastScale}px` },
    ...kStyles.map(arrowHead),
    ...[...lines, ...boxes].map(({ element }) => element),
  );
}

function legend(arrows: Arrow[], hitZones: string[]): HTMLElement {
  const used = kStyles.filter(style => style === 'plain' || arrows.some(([first]) => styleOf(first) === style));
  return h(
    'p',
    { class: 'hint key' },
    ...used.map(style => h('span', { class: style }, kLegend[style])),
    `A box shows the zones of a program${hitZones.length ? '; hollow: hit by the fault' : ''}. `,
    'Point at it to see its neighbours.',
  );
}

function table(map: DependencyMap): HTMLElement {
  const row = (dependency: Dependency) =>
    tableRow(...describe(map, dependency).map(text => h('td', { class: text.length > 40 && 'long' }, text)));
  const heads = ['client', 'server', 'port', 'zones (✕: crossed the fault)', 'notes'];
  const rows = foldedRows(map.dependencies, kTableRows, 'dependencies', row);
  return disclosure(
    h('span', { class: 'hint' }, 'Show the dependencies as a table'),
    scrollRegion('The dependencies as a table', headedTable('rows', heads, rows)),
  );
}

// On a narrow screen, the picture begins scrolled to its first suspect.
function scrolledToSuspect(region: HTMLElement): HTMLElement {
  const label = [...region.querySelectorAll('.arrow.suspect rect')].at(-1);
  const observer = new ResizeObserver(() => {
    if (!region.clientWidth) return;
    observer.disconnect();
    const { x, width } = label!.getBoundingClientRect();
    region.scrollLeft = x + width / 2 - region.getBoundingClientRect().x - region.clientWidth / 2;
  });
  if (label) observer.observe(region);
  return region;
}

// `hitZones` are those of which a fault affected every node.
export function dependencySection(map: DependencyMap | undefined, hitZones: string[] = []): HTMLElement | string {
  if (!map?.dependencies.length) return '';
  const arrows = drawnArrows(map);
  const undrawn = map.dependencies.length - arrows.flat().length;
  return titledSection(
    'h-map',
    'Dependency map',
    legend(arrows, hitZones),
    scrolledToSuspect(scrollRegion('Dependency map', picture(map, arrows, hitZones))),
    hintLine(
      map.coverage,
      undrawn > 0 && ` The table has ${number(undrawn)} more than the picture.`,
      map.omitted > 0 && ` Another ${number(map.omitted)} are not on this page.`,
    ),
    table(map),
  );
}

export const marksSuspect = (document: Document) => Boolean(document.dependency_map?.dependencies[0]?.suspect);

export function runDependencies(run: Run): HTMLElement | string {
  const hitZones = run.zones.filter(zone => !run.spared.some(node => run.zoneOf(node) === zone));
  return dependencySection(run.document.dependency_map, hitZones);
}
