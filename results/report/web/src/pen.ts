// Draws the rows of the timeline. All shapes of one CSS class share one SVG path, which keeps the DOM small.
import { s, wide } from './dom';
import type { Line, Span } from './line';
import type { Scale } from './scale';

export class Pen {
  private readonly paths = new Map<string, string>();
  private readonly texts: SVGElement[] = [];

  constructor(readonly scale: Scale) {}

  visible(span: Span): boolean {
    return span.until >= this.scale.from && span.from <= this.scale.until;
  }
  private px(span: Span): [number, number] {
    const { scale } = this;
    return [scale.x(Math.max(span.from, scale.from)), scale.x(Math.min(span.until, scale.until))];
  }

  // Draws a bar that is at least one pixel wide, and returns its width.
  bar(span: Span, y: number, height: number, style: string): number {
    if (!this.visible(span)) return 0;
    const [a, b] = this.px(span);
    const width = Math.max(1, b - a).toFixed(1);
    this.draw(`M${a.toFixed(1)} ${y}h${width}v${height}h${-width}z`, style);
    return b - a;
  }
  // Labels a bar with the first of the texts that fits into it.
  label(span: Span, y: number, words: string[], style: string) {
    if (!this.visible(span)) return;
    const [a, b] = this.px(span);
    const fits = words.find(text => b - a > wide(text, true) + 7);
    if (fits) this.text(a + 4, y, fits, style);
  }
  text(x: number, y: number, words: string, style = '', anchor?: string) {
    this.texts.push(s('text', { x: x.toFixed(1), y, class: style, 'text-anchor': anchor }, words));
  }
  draw(d: string, style: string) {
    this.paths.set(style, (this.paths.get(style) ?? '') + d);
  }

  // Draws a band from the minimum to the maximum of the lines in each pixel column.
  band(lines: Line[], y: number, height: number, most: number, style: string) {
    const { scale } = this;
    const left = Math.floor(scale.left),
      width = Math.ceil(scale.right) - left;
    const low = new Float64Array(width).fill(Infinity),
      high = new Float64Array(width).fill(-Infinity);
    // Iterate over pixels, because a line may have far more values than there are pixels.
    const ends = Float64Array.from(low, (_, at) => Math.min(scale.time(left + at + 1), scale.until));
    for (const line of lines) {
      const { t, v } = line;
      let i = Math.max(0, line.index(scale.from));
      for (let at = 0; at < width; at++) {
        for (; t[i] < ends[at]; i++) {
          if (v[i] < low[at]) low[at] = v[i];
          if (v[i] > high[at]) high[at] = v[i];
          if (!(t[i + 1] < ends[at])) break; // the value continues into the next pixel
        }
      }
    }
    // Format each tenth of a pixel only once, because a band uses thousands of coordinates.
    const tenths = Array.from({ length: height * 10 + 15 }, (_, i) => (y + i / 10).toFixed(1));
    const to = (value: number) =>
      Math.round(10 * (height - (Math.max(0, Math.min(value, most)) / most) * (height - 1)));
    let d = '';
    for (let x = 0; x < width; x++)
      if (high[x] >= low[x]) d += `M${left + x} ${tenths[to(high[x])]}V${tenths[to(low[x]) + 14]}`;
    if (d) this.draw(d, style);
  }

  elements(): SVGElement[] {
    return [...[...this.paths].map(([style, d]) => s('path', { class: style, d })), ...this.texts];
  }
}
