// Maps time to pixels. A long run is drawn with a piecewise linear scale, because on a linear half-hour axis the first
// minute, in which most happens, would be only a few pixels wide.
import { wide } from './dom';
import type { Span } from './line';
import type { Run } from './model';
import { span } from './words';

interface Stretch extends Span {
  left: number;
  right: number;
}

export class Scale {
  private readonly stretches: Stretch[];

  // `parts` are spans of time, each with its share of the width.
  constructor(
    parts: (Span & { share: number })[],
    readonly left: number,
    readonly right: number,
  ) {
    const whole = parts.reduce((sum, part) => sum + part.share, 0);
    let x = left;
    this.stretches = parts.map(part => {
      const from = x;
      x += ((right - left) * part.share) / whole;
      return { from: part.from, until: part.until, left: from, right: x };
    });
  }

  get from() {
    return this.stretches[0].from;
  }
  get until() {
    return this.stretches.at(-1)!.until;
  }
  // Returns the x positions at which the scale changes.
  get breaks() {
    return this.stretches.slice(1).map(stretch => stretch.left);
  }

  x(time: number): number {
    const stretch = this.stretches.find(part => time < part.until) ?? this.stretches.at(-1)!;
    return stretch.left + ((time - stretch.from) / (stretch.until - stretch.from)) * (stretch.right - stretch.left);
  }
  time(x: number): number {
    const stretch = this.stretches.find(part => x < part.right) ?? this.stretches.at(-1)!;
    return stretch.from + ((x - stretch.left) / (stretch.right - stretch.left)) * (stretch.until - stretch.from);
  }

  // Returns the axis ticks. Labels count from the fault, or from the heal if they have a plus sign.
  ticks(run: Run): { x: number; label: string }[] {
    const ticks: { x: number; label: string }[] = [];
    const healed = run.faults.length > 0 && run.heal < run.end;
    const apart = this.right - this.left < 500 ? 50 : 84; // pixels
    for (const part of this.stretches) {
      const perPixel = (part.until - part.from) / (part.right - part.left);
      const step = kSteps.find(size => size / perPixel >= apart) ?? kSteps.at(-1)!;
      for (const [zero, from, until] of healed
        ? [
            [0, part.from, Math.min(part.until, run.heal)],
            [run.heal, Math.max(part.from, run.heal), part.until],
          ]
        : [[0, part.from, part.until]]) {
        for (let i = Math.ceil((from - zero) / step - 1e-6); zero + i * step <= until; i++) {
          const x = this.x(zero + i * step),
            value = i * step;
          if (zero > 0 && i === 0) continue;
          const sign = value < 0 ? '−' : zero > 0 ? '+' : '';
          if (x > part.left + 14 || part === this.stretches[0])
            ticks.push({ x, label: value === 0 ? '0' : sign + span(value) });
        }
      }
    }
    // Labels may touch neither a break nor each other.
    const shown: typeof ticks = [];
    for (const tick of ticks) {
      const half = wide(tick.label) / 2 + 7,
        last = shown.at(-1);
      if (this.breaks.some(x => Math.abs(tick.x - x) < half)) continue;
      if (!last || tick.x - last.x > half + wide(last.label) / 2) shown.push(tick);
    }
    return shown;
  }
}

const kSteps = [
  0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 20, 30, 60, 120, 300, 600, 1200, 1800, 3600, 7200, 14400, 43200, 86400,
];

// Returns the parts of the whole run's scale. In a long run, the time around each fault's start and end is enlarged.
export function wholeRun(run: Run): (Span & { share: number })[] {
  const all = { from: run.start, until: run.end };
  const close: Span[] = [];
  const edges = run.faults.flatMap(fault => [
    { from: fault.from - 8, until: fault.from + 80 },
    { from: fault.until - 5, until: fault.until + 40 },
  ]);
  for (const edge of edges.sort((a, b) => a.from - b.from)) {
    const from = edge.from < all.from + 30 ? all.from : edge.from,
      last = close.at(-1);
    const until = edge.until > all.until - 30 ? all.until : edge.until;
    if (last && from < last.until + 30) last.until = Math.max(last.until, until);
    else if (until > from) close.push({ from, until });
  }
  const seconds = (spans: Span[]) => spans.reduce((sum, stretch) => sum + stretch.until - stretch.from, 0);
  if (close.length > 4 || all.until - all.from < 2.5 * seconds(close)) return [{ ...all, share: 1 }];
  const parts: (Span & { share: number })[] = [];
  const far = all.until - all.from - seconds(close);
  let now = all.from;
  const put = (until: number, share: number) => {
    if (until - now > 0.5) parts.push({ from: now, until, share: share * (until - now) });
    now = Math.max(now, until);
  };
  for (const stretch of close) {
    put(stretch.from, 0.42 / far);
    put(stretch.until, 0.58 / seconds(close));
  }
  put(all.until, 0.42 / far);
  return parts;
}
