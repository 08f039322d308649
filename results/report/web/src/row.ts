// The types, sizes and shapes that the sections of the timeline share.
import { tint } from './dom';
import type { Line } from './line';
import type { Pen } from './pen';

export interface Row {
  label: string;
  zone?: string;
  height: number;
  caption?: string; // a text under the label that needs room too
  draw(pen: Pen, y: number): void;
}
export interface Section {
  title: string;
  hint: string;
  rows: Row[];
  keepHint?: boolean; // show the section's hint even without rows
}

export const kMostRows = 14; // per section, so that large clusters stay readable
export const kBar = 16; // pixels; high enough for a label
export const kBaseline = 12.5; // the label's baseline, from the top of the bar

// Draws values over time as a band from their minimum to their maximum, on a scale up to at least `top`.
export function band(
  label: string,
  lines: Line[],
  say: (most: number) => string,
  zone?: string,
  top = 0,
): Row & { most: number } {
  let most = -Infinity;
  for (const line of lines) for (const value of line.v) if (value > most) most = value;
  return {
    label,
    zone,
    most,
    height: 32,
    draw(pen, y) {
      pen.draw(`M${pen.scale.left} ${y + 29.5}H${pen.scale.right}`, 'ground');
      pen.band(lines, y + 3, 26, Math.max(most, top) || 1, `band ${tint(zone)}`);
      pen.text(0, y + 27, say(most), 'soft in');
    },
  };
}
