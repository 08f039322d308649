// Formats numbers, durations and lists in English.

const kEnglish = new Intl.NumberFormat('en'); // cached; toLocaleString() would create one per call
export function number(value: number): string {
  const size = Math.abs(value);
  // Use exponents for huge numbers, and do not round tiny ones to 0.
  if (size >= 1e15) return Number(value.toPrecision(3)).toExponential();
  if (size > 0 && size < 0.001) return String(Number(value.toPrecision(3)));
  return kEnglish.format(Number.isInteger(value) ? value : Number(value.toPrecision(3)));
}

// Formats a duration, such as "0.3 s", "29 s" or "10 min 16 s".
export function span(seconds: number): string {
  const s = Math.abs(seconds);
  if (s < 0.095) return `${Math.round(s * 1000)} ms`;
  if (s < 99.95) return `${Number(s.toFixed(s < 20 ? 1 : s % 1 && s < 60 ? 1 : 0))} s`;
  const whole = Math.round(s);
  if (whole < 3600) return `${Math.floor(whole / 60)} min${whole % 60 ? ` ${whole % 60} s` : ''}`;
  const minutes = Math.round(s / 60);
  return `${Math.floor(minutes / 60)} h${minutes % 60 ? ` ${minutes % 60} min` : ''}`;
}

// Joins items as "a", "a and b" or "a, b and c".
export function list<T>(items: T[]): (T | string)[] {
  return items.flatMap((item, i) => (i === 0 ? [item] : [i === items.length - 1 ? ' and ' : ', ', item]));
}

const kSmall = [
  'no',
  'one',
  'two',
  'three',
  'four',
  'five',
  'six',
  'seven',
  'eight',
  'nine',
  'ten',
  'eleven',
  'twelve',
];
export const many = (n: number) => kSmall[n] ?? number(n);
// Formats a count, such as "one instance" or "two instances".
export const some = (n: number, what: string) => `${many(n)} ${what}${n === 1 ? '' : 's'}`;
export const upper = (text: string) => text.charAt(0).toUpperCase() + text.slice(1);
export const count = (n: number, what: string) => `${number(n)} ${what}${n === 1 ? '' : 's'}`;
export const sentence = (text: string) => text.replace(/\.?$/, '.');

// Mirrors verdict_word() of results/store/run_verdict.h.
export const verdictWord = (verdict: string, reason: string) =>
  verdict === 'passed' && reason ? 'passed with loss' : verdict;

// The nodes that no fault takes are recorded with this zone, which is none.
export const kNeverLost = 'never-lost';
export const zoneName = (zone: string) => (zone === kNeverLost ? 'outside' : zone);
