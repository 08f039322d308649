// Draws the timeline: all rows over one axis, with the important moments above it. It is SVG, so that it prints sharply
// and follows the report's colour scheme.
import { changes, readOut } from './cursor';
import { actionButton, fit, h, s, tint, wide, wrap } from './dom';
import type { Span } from './line';
import type { Run } from './model';
import { Pen } from './pen';
import type { Section } from './row';
import { Scale, wholeRun } from './scale';
import { sections } from './sections';
import type { Moment } from './story';
import { span, upper } from './words';

const kFlag = 17; // pixels; the height of a moment's label
// CSS shows the hint that fits the input device.
const help = () => [
  h('span', { class: 'for-touch' }, 'Tap the chart to see the state at that moment.'),
  h(
    'span',
    { class: 'for-mouse' },
    'Point at the chart to see the state at that moment; drag to zoom in, or use the keys ← → + − 0.',
  ),
];

export class Timeline {
  readonly element: HTMLElement;
  private readonly svg = s('svg', {
    id: 'chart',
    tabindex: 0,
    role: 'application',
    'aria-roledescription': 'timeline',
    'aria-label':
      'Timeline. Left and right arrows go from change to change and read out the state; ' +
      'with Shift they pan the chart; plus, minus and zero zoom.',
  });
  private readonly now = h('p', { id: 'now', role: 'status' }, ...help());
  private readonly cursorLine = s('path', { class: 'cursor' });
  private readonly chosen = s('rect', { class: 'chosen', y: 0, width: 0 });
  private readonly buttons: { button: HTMLButtonElement; view: Span }[] = [];
  private readonly sections: Section[];
  private readonly whole: Span;
  private view: Span;
  private scale!: Scale;
  private width = 0;
  private cursor: number | null = null;
  private frame = 0;

  constructor(
    private readonly run: Run,
    private readonly moments: Moment[],
  ) {
    this.sections = sections(run);
    this.view = this.whole = { from: run.start, until: run.end };
    const zoom = h('span', { class: 'zoom', role: 'group', 'aria-label': 'Zoom' });
    for (const [words, view] of this.places()) {
      const button = actionButton(words, {}, () => this.show(view));
      this.buttons.push({ button, view });
      zoom.append(button);
    }
    zoom.append(actionButton('−', { 'aria-label': 'Zoom out' }, () => this.zoom(2)));
    zoom.append(actionButton('+', { 'aria-label': 'Zoom in' }, () => this.zoom(0.5)));
    this.element = h(
      'section',
      { 'aria-labelledby': 'h-time', id: 'time' },
      h(
        'div',
        { class: 'bar-top' },
        h('h2', { id: 'h-time' }, 'Timeline'),
        h('span', { class: 'hint', id: 'scale' }),
        zoom,
      ),
      this.now,
      this.svg,
    );
    this.listen();
  }

  // Starts drawing. Call it after the element has been added to the document.
  start() {
    const linked = location.hash.slice(1).split(',').map(Number);
    if (linked.length === 2 && linked.every(Number.isFinite)) this.show({ from: linked[0], until: linked[1] });
    this.draw();
    new ResizeObserver((_, observer) => {
      if (!this.svg.isConnected) observer.disconnect();
      else if (Math.abs(this.svg.clientWidth - this.width) > 1) this.draw();
    }).observe(this.svg);
  }

  show(view: Span) {
    const { from, until } = this.whole;
    const width = Math.min(Math.max(view.until - view.from, 0.05), until - from);
    const left = Math.min(Math.max(view.from, from), until - width);
    this.view = width >= until - from - 1e-6 ? this.whole : { from: left, until: left + width };
    this.redraw();
  }

  private places(): [string, Span][] {
    const { run } = this;
    const places: [string, Span][] = [['Whole run', this.whole]];
    if (!run.faults.length) return places;
    const first = Math.min(run.heal + 5, run.end - run.start > 300 ? 90 : 20);
    places.push([upper(run.noun), { from: Math.max(run.start, -3), until: first }]);
    if (run.heal < run.end - 2)
      places.push(['Recovery', { from: run.heal - 3, until: Math.min(run.end, run.heal + 25) }]);
    return places;
  }

  private redraw() {
    this.frame ||= requestAnimationFrame(() => {
      this.frame = 0;
      this.draw();
    });
  }

  private draw() {
    const { run, svg, view } = this;
    this.width = svg.clientWidth || 1100;
    const narrow = this.width < 600;
    const labels = this.sections.flatMap(section => section.rows.flatMap(row => [row.label, row.caption ?? '']));
    const gutter = Math.min(narrow ? 96 : 140, 12 + Math.max(30, ...labels.map(label => wide(label, true))));
    const isWhole = view === this.whole;
    this.scale = new Scale(isWhole ? wholeRun(run) : [{ ...view, share: 1 }], gutter, this.width - 4);
    const { scale } = this;
    const pen = new Pen(scale);
    const flags = this.flags(narrow);
    const axis = flags.height + 14;
    for (const tick of scale.ticks(run)) {
      const last = tick.x + wide(tick.label) / 2 > scale.right;
      pen.text(last ? scale.right : tick.x, axis, tick.label, 'soft flag', last ? 'end' : 'middle');
    }
    let y = axis + 8;
    for (const section of this.sections) {
      if (section.title) {
        y += 19;
        pen.text(0, y, section.title, 'head');
        const behind = wide(section.title, true) + 9;
        const hint = wrap(section.hint, this.width, behind);
        hint.forEach((line, i) => pen.text(i ? 0 : behind, y + i * kFlag, line, 'soft hint'));
        y += 5 + (hint.length - 1) * kFlag;
      }
      for (const row of section.rows) {
        if (row.label) {
          // Names often differ only at their end, so a long one gets its own line instead of being truncated.
          const long = wide(row.label, true) > gutter - 8;
          const style = `name ${row.zone === undefined ? '' : 't' + tint(row.zone)}`;
          pen.text(0, y + Math.min(13, row.height - 1), fit(row.label, long ? this.width : gutter - 8, true), style);
          if (long) y += kFlag;
        }
        row.draw(pen, y);
        y += row.height;
      }
      y += 4;
    }
    const bands = new Pen(scale);
    for (const fault of run.faults) if (fault.until > fault.from) bands.bar(fault, axis + 7, y - axis - 7, 'in-force');
    const breaks = scale.breaks.map(x => s('path', { class: 'break', d: `M${x - 5} ${axis + 4}l4 -9m1 9l4 -9` }));
    svg.setAttribute('viewBox', `0 0 ${this.width} ${y}`);
    svg.setAttribute('height', String(y));
    svg.classList.toggle('near', !isWhole);
    this.chosen.setAttribute('height', String(y));
    svg.replaceChildren(
      ...bands.elements(),
      ...flags.lines(y),
      ...breaks,
      ...pen.elements(),
      ...flags.texts,
      this.chosen,
      this.cursorLine,
    );
    const since = run.faults.length
      ? `Time since the ${run.noun} began; + marks time since ${run.noun === 'partition' ? 'the heal' : 'its end'}`
      : 'Time since the start';
    this.element.querySelector('#scale')!.textContent =
      since + (scale.breaks.length ? '; the scale changes at each //' : '');
    for (const zoom of this.buttons) {
      const same = Math.abs(zoom.view.from - view.from) < 0.01 && Math.abs(zoom.view.until - view.until) < 0.01;
      zoom.button.setAttribute('aria-pressed', String(same));
    }
    this.point(this.cursor);
  }

  // Places the moments' labels above the axis, in as few rows as possible.
  private flags(narrow: boolean) {
    const { scale } = this;
    const rank = { fault: 0, bad: 1, plain: 2 };
    const ends: [number, number][][] = [];
    const placed: { x: number; row: number; moment: Moment; text: number; left: boolean }[] = [];
    const shown = this.moments.filter(moment => moment.at >= scale.from && moment.at <= scale.until);
    for (const moment of shown.sort((a, b) => rank[a.kind] - rank[b.kind] || a.at - b.at)) {
      const x = scale.x(moment.at),
        width = wide(moment.label + ' ', moment.kind === 'bad') + wide(this.time(moment), true) + 10;
      // Put the label to the right of its line if it fits, else to the left, else across it.
      const left = x + width > scale.right;
      const end = !left ? x + width : x - width >= 0 ? x : scale.right;
      const room: [number, number] = [end - width, end];
      if (room[0] < 0) continue;
      let row = ends.findIndex(taken => taken.every(([a, b]) => room[1] <= a || b <= room[0]));
      if (row < 0) row = ends.length;
      if (row >= (narrow ? 6 : 4)) continue;
      (ends[row] ??= []).push(room);
      placed.push({ x, row, moment, text: left ? end - 4 : x + 4, left });
    }
    return {
      height: Math.max(1, ends.length) * kFlag,
      texts: placed.map(({ text, row, moment, left }) =>
        s(
          'text',
          {
            x: text,
            y: row * kFlag + 13,
            class: moment.kind === 'bad' ? 'bad flag' : 'flag',
            'text-anchor': left ? 'end' : undefined,
          },
          moment.label + ' ',
          s('tspan', { class: 'strong' }, this.time(moment)),
        ),
      ),
      lines: (bottom: number) =>
        placed.map(({ x, row, moment }) =>
          s('path', { class: `moment ${moment.kind}`, d: `M${x.toFixed(1)} ${row * kFlag + 3}V${bottom}` }),
        ),
    };
  }
  private time({ at }: Moment): string {
    const { run } = this;
    if (Math.abs(at) < 0.05) return '';
    return run.faults.length && at > run.heal + 0.005 ? `+${span(at - run.heal)}` : span(at);
  }

  private point(time: number | null) {
    this.cursor = time;
    const { run } = this;
    if (time === null) {
      this.cursorLine.removeAttribute('d');
      this.now.replaceChildren(...help());
      return;
    }
    this.cursorLine.setAttribute(
      'd',
      time < this.scale.from || time > this.scale.until
        ? ''
        : `M${this.scale.x(time)} 0V${this.svg.getAttribute('height')}`,
    );
    this.now.replaceChildren(h('b', {}, upper(run.when(time))), ` · ${readOut(run, time).join(' · ')}`);
  }

  private zoom(by: number) {
    const at = this.cursor ?? (this.view.from + this.view.until) / 2;
    const { from, until } = this.view;
    this.show({ from: at - (at - from) * by, until: at + (until - at) * by });
  }

  private listen() {
    const { svg } = this;
    const x = (event: MouseEvent) => {
      const box = svg.getBoundingClientRect(); // the live view magnifies the chart
      return ((event.clientX - box.left) * this.width) / box.width;
    };
    let drag: { x: number; view: Span; pan: boolean } | null = null;
    svg.onpointerdown = event => {
      if (event.button !== 0) return;
      drag = { x: x(event), view: this.view, pan: this.view !== this.whole && !event.shiftKey };
      if (event.pointerType !== 'touch' || drag.pan) svg.setPointerCapture(event.pointerId);
    };
    svg.onpointermove = event => {
      const at = Math.max(x(event), this.scale.left);
      if (!drag) return this.point(this.scale.time(at));
      if (drag.pan) {
        const by = ((drag.x - x(event)) * (drag.view.until - drag.view.from)) / (this.scale.right - this.scale.left);
        return this.show({ from: drag.view.from + by, until: drag.view.until + by });
      }
      this.chosen.setAttribute('x', String(Math.min(drag.x, at)));
      this.chosen.setAttribute('width', String(Math.abs(at - drag.x)));
    };
    svg.onpointerup = event => {
      const end = Math.max(x(event), this.scale.left);
      if (drag && !drag.pan && Math.abs(end - drag.x) > 12)
        this.show({ from: this.scale.time(Math.min(drag.x, end)), until: this.scale.time(Math.max(drag.x, end)) });
      else if (drag && Math.abs(end - drag.x) < 4) this.point(this.scale.time(end));
      drag = null;
      this.chosen.setAttribute('width', '0');
    };
    svg.onpointercancel = () => ((drag = null), this.chosen.setAttribute('width', '0'));
    svg.onpointerleave = event => event.pointerType !== 'touch' && document.activeElement !== svg && this.point(null);
    svg.ondblclick = () => this.show(this.whole);
    svg.addEventListener(
      'wheel',
      event => {
        if (!event.ctrlKey && !event.metaKey) return;
        event.preventDefault();
        this.cursor = this.scale.time(x(event));
        this.zoom(event.deltaY > 0 ? 1.25 : 0.8);
      },
      { passive: false },
    );
    svg.onkeydown = event => {
      const steps = changes(this.run),
        at = this.cursor ?? this.view.from - 1;
      const width = this.view.until - this.view.from;
      const move = (by: number) =>
        this.show({ from: this.view.from + by * width, until: this.view.until + by * width });
      if (event.key === 'ArrowRight') event.shiftKey ? move(0.2) : this.point(steps.find(t => t > at + 0.002) ?? at);
      else if (event.key === 'ArrowLeft')
        event.shiftKey ? move(-0.2) : this.point(steps.findLast(t => t < at - 0.002) ?? at);
      else if (event.key === '+' || event.key === '=') this.zoom(0.5);
      else if (event.key === '-') this.zoom(2);
      else if (event.key === '0' || event.key === 'Escape') this.show(this.whole);
      else return;
      event.preventDefault();
    };
  }
}
