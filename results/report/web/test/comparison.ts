// Comparisons as results/compare/comparison_json.cpp writes them, made from the values of their runs.
import type { Comparison, Difference, Quantity } from '../src/comparison';

type Value = number | null; // null: it had not happened by the limit
const median = (values: number[]) => values.sort((a, b) => a - b)[values.length >> 1] ?? null;

export function quantity(title: string, sides: Value[][], more: Partial<Quantity> = {}): Quantity {
  const limit = more.limit ?? null;
  return {
    title,
    unit: 's',
    definition: `seconds until ${title}`,
    expectation: false,
    limit,
    differences: [],
    sides: sides.map((values, side) => {
      const seen = values.map(value => value ?? limit ?? 0);
      return {
        side: 'ABCDEFGH'[side],
        runs: values.length,
        unknown: 0,
        not_within: values.filter(value => value === null).length,
        median: median([...seen]),
        least: Math.min(...seen),
        most: Math.max(...seen),
        values: values.map((value, run) => ({
          run: run * sides.length + side + 1,
          value,
          not_within: value === null ? limit : null,
          not_ended: false,
        })),
      };
    }),
    ...more,
  };
}

export const difference = (word: string, shift: number, low: number, high: number, more: Partial<Difference> = {}) => ({
  from: 'A',
  to: 'B',
  trend: false,
  word,
  shift,
  low,
  high,
  level: 0.95,
  at_least: { shift: false, low: false, high: false },
  within: null,
  more_runs: 0,
  ...more,
});

// Each side is [its selector, its runs' verdicts].
export function comparison(sides: [string, string[]][], quantities: Quantity[]): Comparison {
  return {
    format: 'zonequake-comparison',
    zonequake_version: '0',
    promise:
      '12 comparisons; at most 5 % of the words "regression" and "improvement" are expected to be false.',
    failures: [],
    doubts: [],
    ended_by_limit: 0,
    not_compared: [],
    sides: sides.map(([argument], side) => ({ side: 'ABCDEFGH'[side], argument })),
    experiments: [
      {
        title: 'The zone of the leading coordinator is isolated',
        caveat: 'T2-C6',
        warnings: [],
        sides: sides.map(([, verdicts], side) => ({
          side: 'ABCDEFGH'[side],
          runs: verdicts.map((verdict, run) => ({ id: run * sides.length + side + 1, verdict })),
          left_out: [],
        })),
        quantities,
      },
    ],
  };
}
