// Renders the report of one run: its summary, fault proofs, invariant violations, timeline and expectations.
import type { Violation } from './data';
import { marksSuspect, runDependencies } from './dependencies';
import { diagnoses } from './diagnosis';
import {
  actionButton,
  disclosure,
  foldedRows,
  footer,
  h,
  headedTable,
  hintLine,
  listItem,
  paragraph,
  rich,
  scrollRegion,
  tableRow,
  titledSection,
  useZones,
  verdictLine,
} from './dom';
import { done } from './done';
import { unreachable, leaders, leadersAt, nodesWhere } from './facts';
import type { Span } from './line';
import { logSection } from './logs';
import { map } from './map';
import { ownSignalRows } from './measures';
import { plain, type Run } from './model';
import { expectations } from './expectations';
import { nodeTable, proof, reachability } from './proof';
import { outageEdges, serviceTables } from './services';
import { moments, summary } from './story';
import { Timeline } from './timeline';
import { witness } from './witness';
import { sentence, span } from './words';

function showButton(timeline: Timeline, what: string, look: Span): HTMLElement {
  return actionButton('show', { class: 'see', 'aria-label': `Show this in the timeline: ${what}` }, () => {
    timeline.show(look);
    const still = matchMedia('(prefers-reduced-motion: reduce)').matches;
    timeline.element.scrollIntoView({ behavior: still ? 'auto' : 'smooth', block: 'start' });
  });
}

function header(run: Run, timeline: Timeline): HTMLElement {
  const record = run.document.run;
  const started = new Date(record.started_wall_ns / 1e6);
  const day = started.toLocaleString('en-GB', {
    day: 'numeric',
    month: 'long',
    year: 'numeric',
    hour: '2-digit',
    minute: '2-digit',
    timeZone: 'UTC',
  });
  const took = record.ended_wall_ns ? ` · took ${span((record.ended_wall_ns - record.started_wall_ns) / 1e9)}` : '';
  const { score, reason, codes, remarks } = run.document.report;
  const sentences = summary(run);
  const why = reason && codes.length ? `${reason} [${codes.join(', ')}]` : reason;
  return h(
    'header',
    {},
    verdictLine(
      run.verdict,
      h('b', { class: 'score' }, score),
      h(
        'span',
        {},
        [`run ${record.id}`, record.cluster_name].filter(Boolean).join(' · ') + ' · ',
        h('time', { datetime: started.toISOString() }, `${day} UTC`),
        took,
      ),
    ),
    h('h1', {}, record.title),
    why.length > 300
      ? h('details', { class: 'reason' }, h('summary', {}, `Because: ${why.slice(0, 200)} …`), why)
      : why && h('p', { class: 'reason' }, `Because: ${why}`),
    ...remarks.map(remark => h('p', { class: 'reason' }, sentence(remark))),
    h(
      'div',
      { class: 'top' },
      h(
        'div',
        {},
        ...serviceTables(run),
        ...diagnoses(run),
        ...done(run).map(text => h('p', { class: 'done' }, ...rich(text))),
        run.document.report.alerts.summary && h('p', { class: 'done' }, run.document.report.alerts.summary),
        map(run),
        sentences.length > 0 &&
          h(
            'ol',
            { class: 'story' },
            ...sentences.map(told =>
              h(
                'li',
                { class: told.bad ? 'bad' : '' },
                ...rich(told.text),
                ' ',
                showButton(timeline, plain(told.text), told.look!),
              ),
            ),
          ),
      ),
      proof(run),
    ),
  );
}

function violations(run: Run, timeline: Timeline): HTMLElement | string {
  const { violations: found, invariants_held: held } = run.document.report;
  const extent = run.isOpen ? ' up to the end of the record' : '';
  const lead = `${found.length ? 'Invariants that held' : 'No invariant violations'}${extent}: `;
  const rest = held.length ? h('p', { class: 'hint look' }, h('b', {}, lead), `${held.join(', ')}.`) : '';
  if (!found.length) return rest;
  const fails = (violation: Violation) => violation.class === 'safety' && !violation.documented;
  const item = (violation: Violation) => {
    const look = { from: run.seconds(violation.from_mono_ns) - 3, until: run.seconds(violation.until_mono_ns) + 3 };
    return listItem(
      `${violation.text}. `,
      fails(violation) && run.document.run.verdict === 'failed' && h('strong', {}, 'This fails the run. '),
      h(
        'span',
        { class: 'hint' },
        violation.system && `${violation.system} · `,
        `${violation.class} · `,
        h('code', {}, violation.code),
        ' ',
      ),
      showButton(timeline, violation.text, look),
      violation.documented && paragraph(h('b', {}, 'Documented: '), violation.documented),
      witness(violation.witness, -run.seconds(0) * 1e9),
    );
  };
  return h(
    'section',
    { class: `look some ${found.some(fails) ? '' : 'mild'}`, 'aria-labelledby': 'h-look' },
    h('h2', { id: 'h-look' }, 'Invariant violations'),
    hintLine('Only undocumented safety violations fail a run without an expectation.'),
    h('ul', {}, ...found.map(item)),
    rest,
  );
}

// Renders the timeline as a table, for screen readers.
function table(run: Run): HTMLElement {
  const zones = run.series('app.answers').length ? run.zones.slice(0, 12) : [];
  const role = leaders(run)[0];
  const members = unreachable(run);
  const named = (nodes: string[]) => (run.isLarge ? plain(run.place(nodes)) : nodes.join(', '));
  const marked = (at: number) =>
    named(nodesWhere(members, at, v => v > 0)) || (nodesWhere(members, at, Number.isNaN).length ? 'unknown' : 'none');
  const events = [...moments(run), ...outageEdges(run)].sort((a, b) => a.at - b.at);
  const rows = events.map(({ at, label }) =>
    tableRow(
      h('th', { scope: 'row' }, Math.abs(at) < 0.05 ? '0 s' : run.when(at)),
      h('td', {}, label),
      role && h('td', {}, leadersAt(role, at)),
      ...zones.map(zone => {
        const n = run.answeringIn(zone).at(at);
        return h('td', { class: 'num' }, Number.isNaN(n) ? 'unknown' : String(n));
      }),
      members.length > 0 && h('td', {}, marked(at)),
    ),
  );
  const heads = [
    'when',
    'what',
    role && `${role.system} leader`,
    ...zones.map(zone => `instances in ${zone}`),
    members.length > 0 && 'marked unreachable',
  ].filter(head => typeof head === 'string');
  const ownRows = foldedRows(ownSignalRows(run), run.isLarge ? 0 : Infinity, 'series', ([name, ...cells]) =>
    tableRow(h('th', { scope: 'row' }, name), ...cells.map(text => h('td', {}, text))),
  );
  return h(
    'details',
    { class: 'tip' },
    h('summary', { class: 'hint' }, 'Show the timeline as a table'),
    scrollRegion(
      'The timeline as a table',
      headedTable('rows', heads, rows, /^instances in /),
      ownRows.length > 0 && headedTable('rows own', ['your own signals', 'unhealthy', 'no data', 'range'], ownRows),
    ),
  );
}

function files(run: Run): HTMLElement {
  const { run: record, events, setup = [], zonequake_version } = run.document;
  const pairs = (object: Record<string, string>) =>
    Object.entries(object).flatMap(([name, value], i) => [i ? ' · ' : '', `${name} `, h('b', {}, value)]);
  const file = (path: string, text: string) => text && disclosure(path, h('pre', { tabindex: 0 }, text));
  const log = events.map(event =>
    tableRow(
      h('td', { class: 'num' }, run.when(run.seconds(event.at_mono_ns))),
      h('td', {}, event.node),
      h('td', { class: 'long' }, event.text),
    ),
  );
  return titledSection(
    'h-files',
    'Versions and input files',
    paragraph(...pairs(record.versions)),
    Object.keys(record.labels).length > 0 && paragraph('Labels: ', ...pairs(record.labels)),
    h(
      'div',
      { class: 'files' },
      file(record.experiment_path || 'the experiment', record.experiment_text),
      file(record.cluster_path || 'the cluster', record.cluster_text),
      ...setup.map(part => file(`${part.kind} ${part.name}`, part.text)),
      file(`Setup ${record.setup_hash}`, setup.map(part => `${part.kind} ${part.name} = ${part.value}`).join('\n')),
      log.length > 0 &&
        disclosure(
          `Event log, ${log.length} lines`,
          h('div', { class: 'scroll' }, h('table', { class: 'rows' }, h('tbody', {}, ...log))),
        ),
    ),
    footer(`zonequake ${zonequake_version ?? ''} from run ${record.id}`),
  );
}

export function showRun(run: Run, into: HTMLElement) {
  useZones(run.zones);
  const { run: record, answer } = run.document;
  document.title = `${run.verdict}: ${record.title} (run ${record.id})`;
  const timeline = new Timeline(run, moments(run));
  into.className = record.verdict;
  const reach = reachability(run),
    beside = reach && !reach.classList.contains('broad');
  into.replaceChildren(
    header(run, timeline),
    answer ? hintLine(`Answer of survive: ${answer.verdict.toUpperCase()}, ${answer.headline}`) : '',
    violations(run, timeline),
    marksSuspect(run.document) ? runDependencies(run) : '',
    timeline.element,
    beside ? h('div', { class: 'two' }, reach, expectations(run)) : expectations(run),
    ...(reach && !beside ? [reach] : []),
    marksSuspect(run.document) ? '' : runDependencies(run),
    logSection(run),
    nodeTable(run),
    files(run),
  );
  timeline.element.append(table(run));
  timeline.start();
}
