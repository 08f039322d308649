import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Span } from '../src/line';
import { Run } from '../src/model';
import type { Pen } from '../src/pen';
import { readOut } from '../src/cursor';
import { sections } from '../src/sections';
import { failedShare } from '../src/services';
import { failedSteps } from '../src/survival';
import { withService } from './run';

test('services are drawn first, and only the failures that count are red', () => {
  const [, first, ...others] = sections(new Run(withService()));
  assert.deepEqual(first.rows.map(row => row.label), ['zone a', 'zone b', 'p99']);
  assert.ok(!others.some(section => section.rows.some(row => row.label.startsWith('shop'))));
  const red: number[][] = [];
  const bar = ({ from, until }: Span, _y: number, height: number, style: string) =>
    style === 'fill bad' && red.push([from, until, height]);
  for (const row of first.rows.slice(0, 2)) row.draw({ bar, label() {} } as unknown as Pen, 0);
  assert.deepEqual(red, [[0, 20, 20], [20, 30, 10], [30, 40, 20]]);
});

test('a step without a report is unknown, unlike one without a request', () => {
  const run = new Run(withService());
  const line = failedShare(run, run.traffic[0]);
  assert.deepEqual([15, 25, 35, 45].map(time => line.at(time)), [1, 0.5, 0, NaN]);
  assert.equal(readOut(run, 25)[0], 'shop from zone a: 2 of 4 failed');
});

test('the plot of survive leaves out the clients of the lost zone', () => {
  const run = new Run(withService());
  assert.deepEqual(failedSteps(run, run.services[0]).map(({ share }) => share), [1, 0.5]);
});
