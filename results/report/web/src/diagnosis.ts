// Shows why the services failed, in the words of results/diagnosis/diagnosis_text.h.
import type { Diagnosis, Suspect } from './data';
import { disclosure, h, hintLine, listItem, paragraph } from './dom';
import type { Run } from './model';
import { count } from './words';

const sentences = ({ kind, weak, text }: Suspect) => [
  paragraph(text.finding),
  text.log && h('blockquote', { class: 'logged' }, text.log),
  !weak && hintLine(text.remedy, ' ', h('code', {}, `zonequake help ${kind}`)),
];

function diagnosisBox({ title, suspects: [first, ...others], notes }: Diagnosis): HTMLElement {
  const rest = h('ol', { start: 2 }, ...others.map(suspect => listItem(...sentences(suspect))));
  const hasCause = first !== undefined && !first.weak;
  return h(
    'div',
    { class: `look some why ${hasCause ? '' : 'mild'}` },
    h('h2', {}, title),
    ...(hasCause ? [] : notes.map(note => paragraph(note))),
    ...(first ? sentences(first) : []),
    others.length > 0 && disclosure(h('span', { class: 'hint' }, count(others.length, 'more suspect')), rest),
  );
}

export const diagnoses = (run: Run): HTMLElement[] => (run.document.report.diagnoses ?? []).map(diagnosisBox);
