// Renders one game day, as game_day_json() in controller/gameday/summary.h writes it.
import { badge, h, hintLine, listItem, paragraph, runLink, showPage } from './dom';
import { verdictWord } from './words';

export interface GameDay {
  format: 'zonequake-gameday';
  page: string;
  title: string;
  cluster: string;
  started_local: string;
  end: string;
  reason: string;
  experiments: {
    title: string;
    hypothesis: string;
    verdict: string | null;
    reason: string;
    run: number | null;
    refuted: string[];
    known_deviations: string[];
  }[];
  events: { at_local: string; text: string }[];
}

// Returns an experiment's verdict and a link to its run.
export const entry = (day: GameDay, { verdict, reason, run, title }: GameDay['experiments'][0]) => [
  badge(verdictWord(verdict ?? (day.end === 'running' ? 'waiting' : 'not run'), reason)),
  ' ',
  run === null ? title : runLink(run, title),
];

export function showGameDay(day: GameDay, into: HTMLElement) {
  const failed = day.experiments.filter(experiment => experiment.verdict === 'failed').length;
  const experiments = day.experiments.map(experiment =>
    listItem(
      ...entry(day, experiment),
      experiment.hypothesis && hintLine(`Expected: ${experiment.hypothesis}`),
      ...(experiment.refuted.length ? experiment.refuted : [experiment.reason]).map(text => text && paragraph(text)),
      ...experiment.known_deviations.map(text => paragraph(`Known deviation: ${text}`)),
    ),
  );
  showPage(
    into,
    {
      verdict: failed ? `${day.end}, ${failed} failed` : day.end,
      failed: failed > 0,
      title: day.title,
      meta: ['game day', day.cluster, day.started_local],
      ended: day.reason,
    },
    h('ol', { class: 'story' }, ...experiments),
    day.events.length > 0 && h('h2', {}, 'Events'),
    ...day.events.map(event => paragraph(h('span', { class: 'hint' }, `${event.at_local} `), event.text)),
  );
}
