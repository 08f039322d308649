// Draws the operations that prove a violation: a track per node, and a bar per operation.
import type { WitnessOperation } from './data';
import { h, paragraph } from './dom';
import { number, span } from './words';

// Maps each instant to a percentage of the width. Operations of milliseconds can be minutes apart, and only their order
// decides a violation, so the distance between two neighbouring instants is the logarithm of the time between them.
function spread(instants: number[]): Map<number, number> {
  const sorted = [...new Set(instants)].sort((a, b) => a - b);
  let width = 0;
  const places = sorted.map((at, i) => (width += i ? Math.log10(10 + (at - sorted[i - 1]) / 1e6) : 0));
  return new Map(sorted.map((at, i) => [at, 1 + (94 * places[i]) / (width || 1)]));
}

const length = (ns: number) => (ns < 1e9 ? `${number(ns / 1e6)} ms` : span(ns / 1e9));
// An operation with an unknown outcome can take effect after its timeout.
const endOf = (operation: WitnessOperation) => (operation.outcome === 'unknown' ? null : operation.end_mono_ns);

// Times are relative to `origin`, the zero of the timeline, or else to the first operation.
export function witness(operations: WitnessOperation[], origin: number | null = null): HTMLElement | false {
  if (!operations.length) return false;
  const places = spread(
    operations.flatMap(operation => [operation.start_mono_ns, endOf(operation) ?? operation.start_mono_ns]),
  );
  const zero = origin ?? Math.min(...places.keys());
  const row = (operation: WitnessOperation) => {
    const end = endOf(operation);
    const left = places.get(operation.start_mono_ns)!;
    const right = end === null ? 100 : places.get(end)!;
    const result =
      end === null
        ? 'outcome unknown'
        : `${operation.outcome === 'ok' ? 'took' : 'failed after'} ${length(end - operation.start_mono_ns)}`;
    const start = (operation.start_mono_ns - zero) / 1e9;
    const time = `at ${start.toFixed(3)} s${operation.op === 'event' ? '' : `, ${result}`}`;
    return h(
      'div',
      { class: `operation ${operation.outcome}`, style: `--left: ${left}%; --width: ${right - left}%` },
      paragraph(h('span', {}, h('b', {}, operation.text), ' ', h('small', {}, time))),
      h('i'),
    );
  };
  const track = (node: string) =>
    h(
      'div',
      { class: 'track' },
      h('b', {}, node),
      h(
        'div',
        {},
        ...[...places.values()].map(place => h('span', { class: 'instant', style: `left: ${place}%` })),
        ...operations.filter(operation => operation.node === node).map(row),
      ),
    );
  return h(
    'figure',
    { class: 'witness' },
    ...[...new Set(operations.map(operation => operation.node))].sort().map(track),
    h(
      'figcaption',
      { class: 'hint' },
      `Times ${origin === null ? 'count from the first operation' : 'are those of the timeline'}. ` +
        `The bars keep their order, but are not to scale.`,
    ),
  );
}
