// The live view: the run in progress with the report's own timeline, large enough for a room's screen.
import type { Document } from './data';
import { h, runLink, useZones, verdictLine, warningLine } from './dom';
import { label } from './done';
import { ledBefore, nodesWhere, unreachable } from './facts';
import { entry, type GameDay } from './gameday';
import { has } from './groups';
import { sidesMap } from './map';
import { Run } from './model';
import { moments } from './story';
import { Timeline } from './timeline';
import { span, upper } from './words';

// As ResultsSite::live() writes it.
export interface Live {
  run?: Document;
  day?: GameDay;
  standings: { title: string; standing: string }[];
  running: number[];
}

const kPollMs = 1000;
const kSlowMs = 10_000; // a frozen view must not look like a calm cluster

// Draws the zones as the faults divide them now.
function zones(run: Run): HTMLElement {
  const faults = run.faults.filter(fault => fault.until >= run.end - 0.001);
  const packets = faults.find(fault => fault.kind !== 'process');
  const marked = nodesWhere(unreachable(run), run.end - 0.01, value => value > 0);
  const note = (node: string) =>
    [
      ledBefore(run, node, run.end) && 'leader',
      has(marked, node) && 'unreachable',
      faults.find(fault => fault.kind === 'process' && has(fault.hit, node))?.what,
    ]
      .filter(Boolean)
      .join(', ');
  const divided = new Set(packets?.sides.flat());
  const rest = [...run.nodes.keys()].filter(node => !divided.has(node));
  return h(
    'div',
    {},
    ...faults.map(fault => h('p', { class: 'done' }, h('b', {}, upper(label(run, fault))))),
    packets && sidesMap(run, packets.sides, note, packets.kind === 'impair' ? '≈' : '✕'),
    rest.length > 0 && sidesMap(run, [rest], note),
  );
}

function progress(run: Run): HTMLElement {
  const phase = run.document.phases.findLast(phase => phase.from_mono_ns !== null);
  if (!phase) return h('b', { class: 'score' }, 'preparing');
  const max = (phase.planned_until_ns - phase.planned_from_ns) / 1e9;
  const value = Math.min(max, Math.ceil(run.end - run.seconds(phase.from_mono_ns!)));
  return h(
    'b',
    { class: 'score' },
    `${phase.name}: ${span(value)} of ${span(max)} `,
    h('progress', { max, value, 'aria-hidden': 'true' }),
  );
}

function runView(run: Run, live: Live): HTMLElement {
  const { run: record, report, events } = run.document;
  const goesOn = run.verdict === 'running';
  const standings = goesOn
    ? live.standings
    : report.expectations.map(({ title, verdict }) => ({ title, standing: verdict }));
  const problems = goesOn
    ? events.filter(event => event.kind === 'violation').map(event => event.text)
    : [report.reason];
  const item = ({ title, standing }: Live['standings'][0]) =>
    h(
      'li',
      { class: ['did not come true', 'refuted'].includes(standing) && 'bad' },
      h('b', {}, `${standing}: `),
      title,
    );
  const others = live.running.filter(id => id !== record.id).flatMap(id => [' · ', runLink(id, `also run ${id}`)]);
  return h(
    'header',
    { class: record.verdict },
    verdictLine(
      run.verdict,
      goesOn ? progress(run) : h('b', { class: 'score' }, report.score),
      h(
        'span',
        {},
        `${record.cluster_name} · ${new Date(record.started_wall_ns / 1e6).toLocaleString('en-GB')} · `,
        runLink(record.id, `run ${record.id}`),
        ...others,
      ),
    ),
    h('h1', {}, record.title),
    goesOn && zones(run),
    ...[...problems.slice(-3), ...(goesOn ? [] : report.violations.map(violation => violation.text))].map(
      text => text && warningLine(text),
    ),
    h('ul', { class: 'standings' }, ...standings.map(item)),
  );
}

function render(live: Live, into: HTMLElement) {
  const { day } = live;
  const links = () => [...into.querySelectorAll('a')];
  const focused = links().findIndex(link => link === document.activeElement);
  const agenda =
    day &&
    h(
      'p',
      { class: 'tally' },
      h('a', { href: day.page }, h('b', {}, `${day.title}: ${day.end}`)),
      ...day.experiments.map(experiment => h('span', {}, ...entry(day, experiment))),
    );
  // The timeline has no height until it is drawn, which would reset the scroll position.
  into.style.minHeight = `${into.offsetHeight}px`;
  into.replaceChildren(agenda ?? '', day?.reason ? warningLine(day.reason) : '');
  if (live.run) {
    const run = new Run(live.run);
    useZones(run.zones);
    document.title = `${run.verdict}: ${live.run.run.title}`;
    const timeline = new Timeline(run, moments(run));
    timeline.element.inert = true; // each update would undo a zoom
    into.append(h('div', { class: 'stage' }, runView(run, live), timeline.element));
    timeline.start();
  } else {
    into.append(h('h1', {}, 'Waiting for a run'));
  }
  into.style.minHeight = '';
  links()[focused]?.focus({ preventScroll: true });
}

export function showLive(into: HTMLElement) {
  const status = h('span', { role: 'status' });
  const pause = h('button', { type: 'button', 'aria-pressed': 'false' }, 'Pause to inspect');
  const say = (text: string, style: string) => {
    if (status.textContent !== text) status.textContent = text;
    status.className = style;
  };
  let paused = false;
  pause.onclick = () => {
    pause.ariaPressed = String((paused = !paused));
    into.querySelector('#time')?.toggleAttribute('inert', !paused);
    say(paused ? 'The view is paused; the run is not.' : '', 'bad');
  };
  document.body.classList.add('live');
  document.querySelector('nav')!.append(status, pause);
  const poll = async () => {
    const began = performance.now();
    const slow = setTimeout(say, kSlowMs, 'No update: this is the last known state.', 'bad');
    try {
      // A relative URL would inherit a password from the page's address, which fetch() refuses.
      const url = new URL(`live.json${location.search}`, location.origin + location.pathname);
      const live: Live = await (await fetch(url)).json();
      if (!paused) {
        render(live, into);
        say(live.run?.run.verdict === 'running' ? 'Provisional until the run ends.' : '', 'hint');
      }
    } catch {
      say('zonequake has exited or is unreachable: this is the last known state.', 'bad');
    }
    clearTimeout(slow);
    // The server may be the run's controller, and a large run takes it long to answer.
    setTimeout(poll, Math.max(kPollMs, Math.min(kSlowMs, 4 * (performance.now() - began))));
  };
  poll();
}
