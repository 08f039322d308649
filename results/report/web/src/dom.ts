// Creates DOM elements. Names and texts from a cluster are untrusted, so they only become text nodes and attributes,
// never markup.
import type { Rich } from './model';
import { number } from './words';

type Child = Node | string | null | undefined | false;
type Attributes = Record<string, string | number | boolean | undefined>;

function fill<E extends Element>(element: E, attributes: Attributes, children: Child[]): E {
  for (const [name, value] of Object.entries(attributes)) {
    if (value !== undefined && value !== false) element.setAttribute(name, value === true ? '' : String(value));
  }
  element.append(...children.filter((child): child is Node | string => Boolean(child)));
  return element;
}

export const h = <K extends keyof HTMLElementTagNameMap>(tag: K, attributes: Attributes = {}, ...children: Child[]) =>
  fill(document.createElement(tag), attributes, children);

export const s = <K extends keyof SVGElementTagNameMap>(tag: K, attributes: Attributes = {}, ...children: Child[]) =>
  fill(document.createElementNS('http://www.w3.org/2000/svg', tag), attributes, children);

export const paragraph = (...children: Child[]) => h('p', {}, ...children);
export const hintLine = (...children: Child[]) => h('p', { class: 'hint' }, ...children);
export const warningLine = (text: string) => h('p', { class: 'warning' }, text);
export const listItem = (...children: Child[]) => h('li', {}, ...children);
export const tableRow = (...cells: Child[]) => h('tr', {}, ...cells);
export const disclosure = (summary: Child, ...body: Child[]) => h('details', {}, h('summary', {}, summary), ...body);
export const footer = (by: string) => h('footer', {}, `Made by ${by}. This file needs no network and sends nothing.`);
export const actionButton = (text: string, attributes: Attributes, onclick: () => void) =>
  Object.assign(h('button', { type: 'button', ...attributes }, text), { onclick });
export const tooltip = (text: string) => s('title', {}, text);
// Renders the first line of a page.
export const verdictLine = (verdict: string, ...rest: Child[]) =>
  h('p', { class: 'meta' }, h('span', { class: 'verdict' }, verdict), ...rest);
export const titledSection = (id: string, title: string, ...body: Child[]) =>
  h('section', { 'aria-labelledby': id }, h('h2', { id }, title), ...body);
// Renders wide content so that the keyboard can scroll it.
export const scrollRegion = (label: string, ...body: Child[]) =>
  h('div', { class: 'scroll', tabindex: 0, role: 'region', 'aria-label': label }, ...body);

// Renders a table with a row of column headings. `numeric` matches the headings of the columns that hold numbers.
export function headedTable(style: string, heads: string[], rows: HTMLElement[], numeric?: RegExp): HTMLElement {
  const head = (text: string) => h('th', { scope: 'col', class: numeric && (numeric.test(text) ? 'num' : '') }, text);
  // On a phone, the style `stacked` puts the cells below each other, each with its heading.
  for (const row of style.includes('stacked') ? rows : [])
    [...row.children].forEach((cell, i) => cell.setAttribute('data-head', heads[i]));
  return h('table', { class: style }, h('thead', {}, tableRow(...heads.map(head))), h('tbody', {}, ...rows));
}

// Renders the first `shown` items as table rows, and a button that adds the others.
export function foldedRows<T>(items: T[], shown: number, what: string, row: (item: T) => HTMLElement): HTMLElement[] {
  if (items.length <= shown) return items.map(row);
  const button = h('button', { type: 'button' }, `Show ${number(items.length - shown)} ${shown ? 'more ' : ''}${what}`);
  const line = tableRow(h('td', { colspan: 8 }, button));
  button.onclick = () => line.replaceWith(...items.slice(shown).map(row));
  return [...items.slice(0, shown).map(row), line];
}

let isInSite = false;
export const enterSite = () => void (isInSite = true);
// Links to a run's page. A single report has no other pages, so there it is only text.
export const runLink = (id: number, text = String(id)) => (isInSite ? h('a', { href: `run-${id}.html` }, text) : text);
// Links to the site's list of the runs that match all filters.
export const runsLink = (filters: [string, string][], ...children: Child[]) =>
  h('a', { href: `index.html#runs?${new URLSearchParams(filters)}` }, ...children);

export const badge = (verdict: string, text = verdict) => h('span', { class: 'badge', 'data-verdict': verdict }, text);

type Heading = { verdict: string; failed: boolean; title: string; meta: string[]; ended: string };
// Renders the page of a search, which `ended` early for this reason unless that is empty.
export function showPage(into: HTMLElement, { verdict, failed, title, meta, ended }: Heading, ...body: Child[]) {
  document.title = `${verdict}: ${title}`;
  const top = verdictLine(verdict, h('span', {}, meta.filter(Boolean).join(' · ')));
  fill(into, { class: failed ? 'failed' : verdict === 'passed' && 'passed' }, [
    h('header', {}, top, h('h1', {}, title), ended && warningLine(`Ended: ${ended}`)),
    ...body,
    footer('zonequake'),
  ]);
}

let zones: string[] = [];
export const useZones = (names: string[]) => void (zones = names);
// Returns the CSS class of a zone's colour.
export const tint = (zone: string | undefined) =>
  zone === undefined || !zones.includes(zone) ? 'zn' : `z${zones.indexOf(zone) % 8}`;

export const rich = (text: Rich): Child[] =>
  text.map(part => {
    if (typeof part === 'string') return part;
    if (part.zone !== undefined) return h('b', { class: tint(part.zone) }, part.text);
    return part.strong ? h('strong', {}, part.text) : part.text;
  });

let context: CanvasRenderingContext2D | null = null;
const widths = new Map<string, number>(); // a cache; each redraw measures the same texts
// report.css has the same size for the timeline's texts.
const kTextSize = 14;
// Returns the width of a timeline text in pixels.
export function wide(text: string, bold = false): number {
  const font = `${bold ? '600 ' : ''}${kTextSize}px `,
    key = font + text;
  let width = widths.get(key);
  if (width === undefined) {
    context ??= document.createElement('canvas').getContext('2d')!;
    context.font = font + getComputedStyle(document.body).fontFamily;
    widths.set(key, (width = context.measureText(text).width));
  }
  return width;
}
// Wraps a timeline text to `room` pixels. The first line starts at pixel `from`.
export function wrap(text: string, room: number, from = 0): string[] {
  const lines = [''];
  for (const word of text.split(' ')) {
    const longer = `${lines.at(-1)} ${word}`.trim();
    if (wide(longer) <= room - (lines.length > 1 ? 0 : from)) lines[lines.length - 1] = longer;
    else lines.push(word);
  }
  return lines;
}
// Truncates the text with an ellipsis so that it fits into `room` pixels.
export function fit(text: string, room: number, bold = false): string {
  if (wide(text, bold) <= room) return text;
  let end = Math.floor((text.length * room) / wide(text, bold));
  while (end > 0 && wide(text.slice(0, end) + '…', bold) > room) end--;
  return end > 0 ? text.slice(0, end) + '…' : '';
}
