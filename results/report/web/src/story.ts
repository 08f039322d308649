// Summarises a run in three sentences and picks the moments that the timeline marks. It only describes the signals;
// proofs, expectations and violations come from the report model.
import { label } from './done';
import { accepting, unreachable, judges, leaders, longest, replicas, serving, type Role } from './facts';
import { together } from './faults';
import { has } from './groups';
import { count, length, Line, type Span } from './line';
import { network, ownService, writes } from './measures';
import { plain, type Rich, type Run } from './model';
import { isCutOff } from './proof';
import { many, some, span, upper } from './words';

export interface Sentence {
  at: number;
  weight: number; // the sentences with the highest weights are shown
  text: Rich;
  bad?: boolean;
  look?: Span; // the time range that its "show" button zooms to
}

export interface Moment {
  at: number;
  label: string;
  kind: 'fault' | 'bad' | 'plain';
}

// The text for an outage, by the last part of the signal's name.
const kOutages: Record<string, string> = {
  accepts: 'no change was accepted',
  serves: 'no node served clients',
};

const stretch = ({ from, until }: Span) =>
  from < 0.05 ? `for the first ${span(until)}` : `from ${span(from)} to ${span(until)}`;

export const strong = (text: string) => ({ text, strong: true });

export class Story {
  readonly sentences: Sentence[] = [];
  readonly moments: Moment[] = [];
  // Later sentences may be merged into these two.
  private takeover?: Sentence;
  private markedUnreachable?: Sentence;

  constructor(readonly run: Run) {
    for (const fault of together(run.faults, [...run.nodes.keys()], Infinity).slice(0, 6))
      this.mark(fault.from, label(run, fault, true), 'fault');
    if (run.faults.length && run.heal < run.end)
      this.mark(run.heal, run.noun === 'partition' ? 'healed' : 'fault ended', 'fault');
    leaders(run).forEach((role, i) => this.leadership(role, i === 0));
    this.outages();
    this.membership();
    this.instances();
    writes(this);
    network(this);
    ownService(this);
    this.refutations();
    // A violation, such as missing data, would contradict the "no problem" sentence.
    if (!this.sentences.length && !run.document.report.violations.length) this.quiet();
    this.moments.sort((a, b) => a.at - b.at);
  }

  // Returns the three most important sentences in time order.
  get best(): Sentence[] {
    const best = [...this.sentences]
      .sort((a, b) => b.weight - a.weight)
      .slice(0, 3)
      .sort((a, b) => a.at - b.at);
    return best.map(one => ({ ...one, look: one.look ?? { from: one.at - 5, until: one.at + 10 } }));
  }

  private mark(at: number, label: string, kind: Moment['kind'] = 'plain') {
    this.moments.push({ at, label, kind });
  }
  private leadership(role: Role, first: boolean) {
    const { run } = this;
    const before = role.nodes.filter(one => one.line.at(-0.01) > 0);
    const name = (node: string) => ({ text: node, zone: run.zoneOf(node), strong: true });
    const kind = role.signal.split('.')[0];
    const next = role.nodes
      .flatMap(one =>
        one.line
          .spans(v => v > 0, 0, run.end)
          .filter(s => s.from > 0)
          .map(s => ({ ...one, ...s })),
      )
      .sort((a, b) => a.from - b.from)[0];
    if (next && run.faults.length) {
      const old = before.find(one => one.node !== next.node);
      const text: Rich = [
        name(next.node),
        ` took over as ${first ? 'leader' : `leading ${kind} of ${role.system}`} ${run.when(next.from)}`,
      ];
      const steppedDown = old?.line.spans(v => v === 0, 0, run.end)[0];
      const led = old?.line.spans(v => v > 0, 0, run.end)[0];
      const dead = old && run.faults.some(fault => fault.kind === 'process' && has(fault.hit, old.node));
      if (old && steppedDown && !dead)
        text.push(
          '; ',
          name(old.node),
          `${isCutOff(run, [old.node]) ? ', partitioned,' : ''} still claimed to be the leader until ${span(Math.min(led?.until ?? steppedDown.from, steppedDown.from))}`,
        );
      text.push('.');
      this.sentences.push({
        at: next.from,
        weight: first ? 80 : 35,
        text,
        look: { from: Math.min(next.from, steppedDown?.from ?? next.from) - 3, until: next.from + 5 },
      });
      if (first) this.takeover = this.sentences.at(-1);
      if (first || !this.moments.some(one => one.label.startsWith('new leader')))
        this.mark(next.from, `new leader ${next.node}`);
    }
  }

  // Describes the times at which no unaffected node served clients or accepted changes, if any node ever does.
  private outages() {
    const { run } = this;
    const spared = new Set(run.spared);
    const roles = [...accepting(run), ...serving(run)].flatMap(role => {
      if (!role.nodes.some(one => one.line.values(run.start, run.end).some(v => v > 0))) return [];
      const outside = role.nodes.filter(one => spared.has(one.node));
      const lines = (outside.length ? outside : role.nodes).map(one => one.line);
      const none = count(lines, 'zero')
        .spans(n => n === lines.length, 0, run.end)
        .filter(s => length(s) > 1);
      return none.length ? [{ role, none, what: kOutages[role.signal.split('.')[1]] }] : [];
    });
    if (!roles.length) return;
    const { none, what } = roles[0];
    const look = { from: none[0].from - 3, until: none.at(-1)!.until + 3 };
    const short: Rich =
      none.length === 1
        ? [`${upper(stretch(none[0]))}, `, strong(what), '.']
        : [`${upper(many(none.length))} times, `, strong(what), `, for up to ${span(longest(none))}.`];
    if (this.takeover) this.takeover.text.push(' ', ...short);
    else this.sentences.push({ at: none[0].from, weight: 55, text: short, look });
  }

  private membership() {
    const { run } = this;
    const gone = unreachable(run).map(one => ({ ...one, spans: one.line.spans(v => v > 0, run.start, run.end) }));
    const hit = gone.filter(one => run.isHit(one.node) && one.spans.some(s => run.isHit(one.node, s)));
    if (!hit.length) return;
    const last = Math.max(...hit.map(one => one.spans.find(s => run.isHit(one.node, s))!.from));
    const place = run.place(hit.map(one => one.node));
    const ends = hit.flatMap(one => one.spans.map(s => s.until));
    const back = Math.max(...ends.filter(end => end < run.end && end > run.heal));
    const until = back > 0 ? `, until ${run.when(back)}` : '';
    this.markedUnreachable = {
      at: last,
      weight: 45,
      text: [`The ${judges(run)} marked `, ...place, ` unreachable ${run.when(last)}${until}.`],
    };
    this.sentences.push(this.markedUnreachable);
    this.mark(last, `${plain(place)} marked unreachable`);
  }

  private instances() {
    const { run } = this;
    if (!run.series('app.answers').length) return;
    const wanted = replicas(run);
    const spared = run.spared,
      hit = [...run.nodes.keys()].filter(node => !has(spared, node));
    const total = run.answering([...run.nodes.keys()]),
      outside = run.answering(spared),
      inside = run.answering(hit);
    const place = run.place(spared),
      away = run.place(hit);
    const first = outside.at(-0.01),
      cut = inside.at(-0.01);
    const after = (test: (n: number) => boolean, line: Line, from = 0) =>
      line.spans(test, from, run.end).filter(s => length(s) > 0.3);

    const cutLasts = hit.length > 0 && cut > 0;
    if (cutLasts) {
      const lost = after(n => n < cut, inside).find(s => s.from < run.heal - 0.3);
      if (!lost) {
        // Merge this with the sentence on the nodes that were marked unreachable meanwhile.
        const given = this.sentences.findIndex(one => one === this.markedUnreachable && one.at < run.heal);
        const [first, ...rest] = given < 0 ? ['.'] : this.sentences.splice(given, 1)[0].text;
        this.sentences.push({
          at: 0.001,
          weight: 62,
          text: [
            `${upper(some(cut, 'instance'))} in `,
            ...away,
            ` kept answering${isCutOff(run, hit) ? ' while partitioned' : ''}`,
            given < 0 ? '.' : `; t${`${first}`.slice(1)}`,
            ...rest,
          ],
        });
      } else {
        const low = Math.min(...inside.values(lost.from, run.heal));
        this.sentences.push({
          at: lost.from,
          weight: 60,
          text: [`${upper(some(cut - low, 'instance'))} in `, ...away, ` stopped answering ${run.when(lost.from)}.`],
        });
      }
    }
    const fewer = after(n => n < first, outside);
    const worst = Math.min(first, ...fewer.flatMap(s => outside.values(s.from, s.until)));
    if (fewer.length && run.faults.length) {
      const one = fewer[0];
      // Count all instances that stopped together since the count was last sufficient.
      const enough = outside.spans(n => n >= first, -Infinity, one.from).at(-1)?.until ?? one.from;
      const ended = run
        .series('app.answers', labels => has(spared, labels.node))
        .filter(({ line: { known } }) =>
          known.t.some((t, i) => known.v[i] === 0 && known.v[i - 1] > 0 && t > enough - 1 && t < one.from + 1),
        );
      const stoppedOn = new Set(ended.map(({ labels }) => labels.node));
      const where = plain(run.names(spared.filter(node => stoppedOn.has(node))));
      const lasted = span(fewer.reduce((sum, s) => sum + length(s), 0)) + (fewer.length > 1 ? ' in total' : '');
      const still = fewer.at(-1)!.until >= run.end;
      this.sentences.push({
        at: one.from,
        weight: 90,
        bad: true,
        look: { from: one.from - 5, until: Math.min(one.until + 5, run.end) },
        text: [
          strong(
            `${upper(run.when(one.from))}, ${some(ended.length, 'instance')} on ${where} stopped, although the ${run.noun} did not affect ${ended.length === 1 ? 'it' : 'them'}`,
          ),
          `: fewer than ${first} answered in `,
          ...place,
          ` for ${lasted}, ${worst} at the lowest${still ? ', and still at the end' : ''}.`,
        ],
      });
      this.mark(one.from, `${some(ended.length, 'instance')} on ${where} stopped`, 'bad');
    }
    const most = after(n => n > wanted, total).filter(s => length(s) > 1 && s.from < run.heal);
    if (most.length) {
      const peak = Math.max(...total.values(most[0].from, run.heal));
      const full = outside.spans(n => n >= wanted, 0, run.end)[0] ?? most[0];
      this.sentences.push({
        at: full.from,
        weight: 70,
        text: [
          `${upper(run.when(full.from))}, replacements answered in `,
          ...place,
          ': ',
          strong(`${peak} instances where ${wanted} were requested`),
          '.',
        ],
      });
      this.mark(full.from, 'replacements answer');
      const over = total.spans(n => n <= wanted, run.heal, run.end)[0];
      if (over && over.from > run.heal) {
        this.sentences.push({
          at: over.from,
          weight: 65,
          text: [`${upper(run.when(over.from))}, the duplicates had stopped and ${total.at(over.from)} answered again.`],
        });
        this.mark(over.from, 'duplicates gone');
      }
    }
    if (!most.length && cutLasts && first < wanted) {
      const full = outside.spans(n => n >= wanted, 0, run.heal)[0];
      if (full) {
        this.sentences.push({
          at: full.from,
          weight: 70,
          text: [`${upper(run.when(full.from))}, all ${wanted} answered again, in `, ...place, '.'],
        });
        this.mark(full.from, `${wanted} answer in other zones`);
      }
    }
  }

  // Adds a sentence for the refuted expectations that no other sentence covers.
  private refutations() {
    const { run } = this;
    const refuted = run.document.report.expectations.filter(one => one.verdict === 'refuted');
    const uncovered = run.document.verdicts
      .filter(({ expectation }) => refuted.some(one => one.expectation === expectation))
      .map(one => ({ title: one.title, at: one.at_mono_ns === null ? run.end : run.seconds(one.at_mono_ns) }))
      .filter(({ at }) => !this.sentences.some(sentence => sentence.bad && Math.abs(sentence.at - at) < 0.5))
      .sort((a, b) => a.at - b.at);
    if (!uncovered.length) return;
    const [{ at, title }, ...others] = uncovered;
    this.sentences.push({
      at,
      weight: 92,
      bad: true,
      look: { from: at - 5, until: at + 15 },
      text: [
        strong(`${upper(run.when(at))}, an expectation failed`),
        `: “${title}” did not hold${others.length ? `, and later ${some(others.length, 'other expectation')} did not` : ''}.`,
      ],
    });
    for (const [i, one] of uncovered.entries())
      if (i === 0 || one.at - uncovered[i - 1].at > 1) this.mark(one.at, 'expectation failed', 'bad');
  }

  private quiet() {
    const { run } = this;
    const isWatched = run.signals.some(name => !/^(net|testbed)\./.test(name));
    const text = isWatched ? 'No problem was observed.' : 'Only the network was observed.';
    this.sentences.push({ at: 0, weight: 1, text: [text] });
  }
}
