// Puts into words what the timeline draws of the user's own signals.
import { ownSignals, unseen } from './facts';
import { length, type Span } from './line';
import type { Run } from './model';
import { number, span } from './words';

// Returns a table row for each user-defined signal: its name, when it was unhealthy, when it had no data, and its
// range.
export function ownSignalRows(run: Run): string[][] {
  const times = (spans: Span[]) => {
    const first = spans.slice(0, 5).map(stretch => `${run.when(stretch.from)} for ${span(length(stretch))}`);
    return [...first, ...(spans.length > 5 ? [`${spans.length - 5} more times`] : [])].join('; ') || 'never';
  };
  return ownSignals(run).flatMap(({ name, line, yesOrNo }) => {
    const values = line.values(run.start, run.end);
    if (yesOrNo) {
      const unhealthy = values.length ? times(line.spans(v => v === 0, run.start, run.end)) : 'unknown';
      return [[name, unhealthy, times(unseen(run, line)), '']];
    }
    const [least, most] = values.reduce(([a, b], v) => [Math.min(a, v), Math.max(b, v)], [Infinity, -Infinity]);
    return values.length ? [[name, '', '', `${number(least)} to ${number(most)}`]] : [];
  });
}
