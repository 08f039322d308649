// The pages of `zonequake serve` and `report --format site`. controller/cli/live writes their documents.
import { compareForm, showIndex, type Index } from './browse';
import type { Document } from './data';
import { enterSite, h, paragraph, runsLink } from './dom';
import { showGameDay, type GameDay } from './gameday';
import { showLive } from './live';
import { embedded, showReport, type AnyReport } from './show';
import { sentence, upper } from './words';

type SitePage = (
  AnyReport | Index | GameDay | { format: 'zonequake-live' } | { format: 'zonequake-error'; message: string }
) & {
  served: boolean;
  has_comparison?: boolean;
  part_of?: { page: string; title: string };
};

const data = embedded<SitePage>();
const main = document.querySelector('main')!;
const link = (href: string, text: string) => h('a', { href }, text);
enterSite();
main.before(
  h(
    'nav',
    { 'aria-label': 'Site' },
    h('b', {}, 'zonequake'),
    link('index.html#runs', 'Runs'),
    link('index.html#answers', 'Answers'),
    link('index.html#matrix', 'Versions'),
    link(data.has_comparison ? 'compare.html' : 'index.html#compare', 'Compare'),
    link('index.html#days', 'Game days'),
    link('index.html#explorations', 'Explorations'),
    data.served && link('live.html', 'Live'),
  ),
);

const related = (...links: (HTMLElement | undefined)[]) => main.before(h('p', { class: 'related' }, ...links));

function showRunPage(page: Document) {
  const { id, title, verdict, reason } = page.run;
  if (data.served && verdict === 'running' && !reason) return location.replace(`live.html?run=${id}`);
  related(
    data.part_of && link(data.part_of.page, data.part_of.title),
    runsLink([['experiment', title]], 'All runs of this experiment'),
  );
  showReport(page, main);
}

switch (data.format) {
  case 'zonequake-index':
    showIndex(data, data.served, main);
    break;
  case 'zonequake-gameday':
    showGameDay(data, main);
    break;
  case 'zonequake-live':
    showLive(main);
    break;
  case 'zonequake-error':
    main.replaceChildren(h('h1', {}, 'This page cannot be shown'), paragraph(sentence(upper(data.message))));
    if (location.pathname.endsWith('/compare.html')) main.append(...compareForm(new URLSearchParams(location.search)));
    break;
  case 'zonequake-run':
    showRunPage(data);
    break;
  default:
    if (data.format === 'zonequake-exploration') related(runsLink([['label', `explore=${data.name}`]], 'All trials'));
    showReport(data, main);
}
