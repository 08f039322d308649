// Shows why the services failed, in the words of results/diagnosis/diagnosis_text.h.
import type { Diagnosis, Suspect } from './data';
import { disclosure, h, hintLine, listItem, paragraph } from './dom';
import type { Run } from './model';
import { count } from './words';

const sentences = ({ kind, weak, text }: Suspect) => [
  paragraph(text.finding),
  !!text.library && paragraph(text.library),
  !weak && hintLine(text.remedy || 'The cause of that is unknown.', ' ', h('code', {}, `zonequake help ${kind}`)),
  !!text.code && h('pre', {}, text.code),
];

const storyList = (story: NonNullable<Diagnosis['story']>) =>
  h('dl', { class: 'happened' }, ...story.flatMap(({ time, text }) => [h('dt', {}, time), h('dd', {}, text)]));

function diagnosisBox({ title, suspects: [first, ...others], story = [], notes }: Diagnosis): HTMLElement {
  const rest = h('ol', { start: 2 }, ...others.map(suspect => listItem(...sentences(suspect))));
  const hasCause = first !== undefined && !first.weak;
  return h(
    'div',
    { class: `look some why ${hasCause ? '' : 'mild'}` },
    h('h2', {}, title),
    story.length > 0 && storyList(story),
    ...(hasCause ? [] : notes.map(note => paragraph(note))),
    ...(first ? sentences(first) : []),
    others.length > 0 && disclosure(h('span', { class: 'hint' }, count(others.length, 'more suspect')), rest),
  );
}

export const diagnoses = (run: Run): HTMLElement[] => (run.document.report.diagnoses ?? []).map(diagnosisBox);
