// A time series as a step function. Times are seconds since the fault, and NaN means unknown.

const kCountedEach = 1; // seconds from one report of a workload to the next

export class Line {
  // The value v[i] applies from t[i] until t[i + 1], and was last observed at seen[i].
  constructor(
    readonly t: Float64Array,
    readonly v: Float64Array,
    readonly seen: Float64Array,
  ) {}

  // Decodes segments. `late` is the fault's start in seconds after the data's zero.
  static read(segments: (number | null)[], staleMs: number, late = 0): Line {
    let gaps = 1;
    for (let i = 3; i < segments.length; i += 3) if (segments[i]! > staleMs) gaps++;
    const most = segments.length / 3 + gaps;
    const t = new Float64Array(most),
      v = new Float64Array(most),
      seen = new Float64Array(most);
    let n = 0,
      now = -late * 1000;
    for (let i = 0; i < segments.length; i += 3) {
      const from = now + segments[i]!;
      if (i > 0 && from > now + staleMs) {
        t[n] = (now + staleMs) / 1000;
        v[n] = NaN;
        seen[n++] = from / 1000;
      }
      now = from + segments[i + 1]!;
      t[n] = from / 1000;
      v[n] = segments[i + 2] ?? NaN;
      seen[n++] = now / 1000;
    }
    if (n > 0) {
      t[n] = (now + staleMs) / 1000;
      v[n] = NaN;
      seen[n++] = Infinity;
    }
    return new Line(t.subarray(0, n), v.subarray(0, n), seen.subarray(0, n));
  }

  // Returns the index of the step that applies at that time, or -1.
  index(time: number): number {
    let low = 0,
      high = this.t.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.t[middle] <= time) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }

  at(time: number): number {
    const i = this.index(time);
    return i < 0 ? NaN : this.v[i];
  }

  // Returns all known values in the time range.
  values(from: number, until: number): number[] {
    const values: number[] = [];
    for (let i = Math.max(0, this.index(from)); i < this.t.length && this.t[i] < until; i++) values.push(this.v[i]);
    return values.filter(Number.isFinite);
  }

  // Returns a counter's increase per second between consecutive samples.
  get rate(): Line {
    const t: number[] = [],
      v: number[] = [];
    for (let i = 1; i < this.t.length; i++) {
      // The rate is 0 for as long as the counter was observed to be unchanged.
      const from = Math.min(this.seen[i - 1], this.t[i] - kCountedEach);
      const stood = from - this.t[i - 1] > kCountedEach / 2 && !Number.isNaN(this.v[i - 1]);
      if (stood) {
        t.push(this.t[i - 1]);
        v.push(0);
      }
      t.push(stood ? from : this.t[i - 1]);
      v.push(Math.max(0, this.v[i] - this.v[i - 1]) / (this.t[i] - t.at(-1)!));
    }
    const times = Float64Array.from(t);
    return new Line(times, Float64Array.from(v), times);
  }

  // Returns when the value last rose, or -Infinity.
  get lastRise(): number {
    let most = 0,
      at = -Infinity;
    this.v.forEach((value, i) => {
      if (value > most) [most, at] = [value, this.t[i]];
    });
    return at;
  }

  // Returns the line without the values that begin at that time or later.
  before(time: number): Line {
    return new Line(this.t, this.v.map((value, i) => (this.t[i] < time ? value : NaN)), this.seen);
  }

  // Returns the line with gaps after a 0 filled with 0, for instances that cannot come back after they exit.
  get mortal(): Line {
    let last = NaN;
    const v = this.v.map(value => (last = Number.isNaN(value) && last === 0 ? 0 : value));
    return new Line(this.t, v, this.seen);
  }

  // Returns the time ranges within [from, until] in which the value passes the test.
  spans(test: (value: number) => boolean, from = -Infinity, until = Infinity): Span[] {
    const spans: Span[] = [];
    for (let i = 0; i < this.t.length; i++) {
      const a = Math.max(this.t[i], from);
      const b = Math.min(this.t[i + 1] ?? Infinity, until);
      if (b <= a || !test(this.v[i])) continue;
      const last = spans.at(-1);
      if (last && last.until === a) last.until = b;
      else spans.push({ from: a, until: b });
    }
    return spans;
  }
}

export interface Span {
  from: number;
  until: number;
}

export const length = (span: Span) => span.until - span.from;
export const overlaps = (a: Span, b: Span) => a.from < b.until && b.from < a.until;

// Sums `worth` of each line's value at every time. The sum is unknown wherever a term is.
export function add(lines: Line[], worth: (value: number) => number): Line {
  const changes: [number, number, number][] = [];
  for (const line of lines) {
    let sum = 0,
      unknown = 0;
    for (let i = 0; i < line.t.length; i++) {
      const now = worth(line.v[i]);
      const [value, gap] = Number.isNaN(now) ? [0, 1] : [now, 0];
      if (value !== sum || gap !== unknown) changes.push([line.t[i], value - sum, gap - unknown]);
      [sum, unknown] = [value, gap];
    }
  }
  changes.sort((a, b) => a[0] - b[0]);
  const t = [-Infinity],
    v = [0];
  let total = 0,
    gaps = 0;
  for (const [at, by, gap] of changes) {
    total += by;
    gaps += gap;
    if (at !== t.at(-1)) {
      t.push(at);
      v.push(0);
    }
    v[v.length - 1] = gaps ? NaN : total;
  }
  const times = Float64Array.from(t);
  return new Line(times, Float64Array.from(v), times);
}

// Counts the lines that are known to be above 0, or at 0.
export const count = (lines: Line[], what: 'above' | 'zero') =>
  add(lines, value => (what === 'above' ? Number(value > 0) : Number(value === 0)));
export const sum = (lines: Line[]) => add(lines, value => value);
