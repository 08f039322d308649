// Shows the log patterns that the baseline did not have on the timeline, and the excerpts of the logs.
import type { LogExcerpt, LogPattern } from './data';
import { disclosure, fit, foldedRows, h, headedTable, hintLine, scrollRegion, tableRow, titledSection } from './dom';
import type { Run } from './model';
import type { Row, Section } from './row';
import { count, number } from './words';

const kDrawn = 6; // patterns
// Pixels.
const kText = 18;
const kTallest = 12;
const kLeastHeight = 3;

const patternsOf = (run: Run) => run.document.logs?.patterns ?? [];
const total = ({ counts }: LogPattern) => counts.reduce((sum, lines) => sum + lines, 0);
const origin = ({ source, node, nodes }: LogPattern) =>
  `${source.split('/').at(-1)} on ${nodes > 1 ? count(nodes, 'node') : node}`;

function patternRow(run: Run, pattern: LogPattern): Row {
  const first = run.seconds(pattern.first_mono_ns);
  const most = pattern.counts.reduce((a, b) => Math.max(a, b), 1);
  const text = `${number(total(pattern))}× ${origin(pattern)}: ${pattern.message}`;
  return {
    label: '',
    height: kText + kTallest + 2,
    draw(pen, y) {
      const { left, right } = pen.scale;
      const ground = y + kText + kTallest;
      pen.text(left, y + kText - 4, fit(text, right - left), 'in');
      pen.draw(`M${left} ${ground}H${right}`, 'ground');
      pattern.counts.forEach((lines, i) => {
        const height = Math.max(kLeastHeight, Math.round((kTallest * lines) / most));
        const second = { from: first + i, until: first + i + 1 };
        if (lines) pen.bar(second, ground - height, height, pattern.quoted ? 'fill bad' : 'fill zn');
      });
    },
  };
}

export function patternSection(run: Run): Section {
  const patterns = patternsOf(run);
  const hints = [
    'lines a second',
    patterns.some(({ quoted }) => quoted) && 'red: evidence for a suspect',
    patterns.length > kDrawn && `${patterns.length - kDrawn} more are under Logs`,
  ];
  const rows = patterns.slice(0, kDrawn).map(pattern => patternRow(run, pattern));
  return { title: 'New in the logs', hint: hints.filter(Boolean).join('; '), rows };
}

function patternTable(run: Run): HTMLElement {
  const row = (pattern: LogPattern) =>
    tableRow(
      h('td', { class: 'num' }, number(total(pattern))),
      h('td', {}, run.when(run.seconds(pattern.first_mono_ns))),
      h('td', {}, origin(pattern)),
      h('td', { class: 'long' }, h('code', {}, pattern.example)),
    );
  const heads = ['lines', 'first', 'log', 'example of a pattern that the baseline did not have'];
  const rows = foldedRows(patternsOf(run), kDrawn, 'patterns', row);
  return scrollRegion('New log patterns', headedTable('rows', heads, rows, /^lines/));
}

function excerpt({ node, source, lines, skipped_bytes, error }: LogExcerpt): HTMLElement {
  return disclosure(
    `${node}: ${source}, ${error || count(lines.length, 'line')}`,
    skipped_bytes > 0 && hintLine(`${count(skipped_bytes, 'byte')} were not read, so the counts are too low.`),
    h('pre', { tabindex: 0 }, lines.join('\n')),
  );
}

export function logSection(run: Run): HTMLElement | string {
  const { logs } = run.document;
  if (!logs) return '';
  return titledSection(
    'h-logs',
    'Logs',
    logs.patterns.length > 0 && patternTable(run),
    h('div', { class: 'files' }, ...logs.excerpts.map(excerpt)),
    !!logs.is_masked &&
      hintLine('This page has only the lines that it quotes, with # for IDs and other values. --logs adds the rest.'),
    logs.is_shortened && hintLine('The results database has more than this page.'),
  );
}
