// Describes each injected fault in one sentence.
import { ledBefore } from './facts';
import { describeProcessFault, isWhole, kPast, wholeTarget, together, type Fault } from './faults';
import { length, overlaps } from './line';
import { plain, type Rich, type Run } from './model';
import { isProven } from './proof';
import { list, some, span, upper } from './words';

export function done(run: Run): Rich[] {
  const { faults } = run;
  if (!faults.length) return [[nothing(run)]];
  const merged = together(faults, [...run.nodes.keys()]);
  const same = (a: Fault, b: Fault) =>
    Math.abs(a.from - b.from) < 1 && Math.abs(a.until - b.until) < 1 && a.hit.join() === b.hit.join();
  const cut = merged.find(fault => fault.kind === 'drop' && isWhole(fault) && !areApart(fault));
  const killed = cut && merged.find(fault => fault.what === 'kill' && same(fault, cut));
  if (cut && killed && merged.length === 2) {
    const down = ' was down: all its processes were killed and all its packets were dropped.';
    return [asProven(run, [cut, killed], [`For ${lasted(run, cut)}, `, ...whom(run, cut), down])];
  }
  const sentences = merged.slice(0, 4).map(fault => asProven(run, [fault], describe(run, fault)));
  if (merged.length > 4)
    sentences.push([`${upper(some(merged.length - 4, 'more fault'))} followed: see the timeline.`]);
  return sentences;
}

// Marks a fault as only planned unless it is proven. Nodes report their counters at the end of a run.
function asProven(run: Run, faults: Fault[], [first, ...rest]: Rich): Rich {
  if (faults.every(fault => isProven(run, fault))) return [first, ...rest];
  const plan = `Planned, but not proven${run.verdict === 'running' ? ' yet' : ''}: `;
  return [{ text: plan, strong: true }, `${first}`.charAt(0).toLowerCase() + `${first}`.slice(1), ...rest];
}

// Explains why the run has no fault to show.
function nothing({ planned, verdict, document }: Run): string {
  const goesOn = verdict === 'running';
  // The timeline draws only faults between nodes.
  if (document.report.proofs.some(proof => proof.status !== 'not-injected')) return document.report.injected;
  if (!document.plan) {
    if (document.run.fault_mono_ns !== null) return 'The run’s faults were not recorded.';
    return goesOn ? 'Nothing is planned yet.' : 'No fault was injected: the run ended before it had a plan.';
  }
  if (!planned)
    return goesOn ? 'No fault is planned: this run only observes.' : 'No fault was planned: this run only observed.';
  if (goesOn) return 'The fault has not started yet.';
  if (verdict === 'unfinished') return 'The fault had not started yet when this copy was made.';
  // A node may have started the fault before its postponement arrived.
  if (verdict === 'invalid' && document.run.fault_mono_ns !== null) return document.report.injected;
  return 'No fault was injected: the run ended before the fault’s start.';
}

// Formats a fault's duration. A fault that is in force at the end of the record may have lasted longer.
function lasted(run: Run, fault: Fault): string {
  const open = fault.until >= run.end && run.isOpen;
  return `${open ? 'at least ' : ''}${span(length(fault))}`;
}

function describe(run: Run, fault: Fault): Rich {
  const long = lasted(run, fault);
  const time = fault.from > 1 ? `From ${span(fault.from)} on, for ${long}, ` : `For ${long}, `;
  const who = whom(run, fault),
    others = run.place(fault.others);
  const what = fault.what ? ` ${fault.what}` : '',
    now = fault.repeats ? ', intermittently' : '';
  if (fault.kind === 'process') {
    if (fault.what.startsWith('hook')) return [`${upper(when(fault.from))}, ${fault.what} was run for `, ...who, '.'];
    const [verb, system] = fault.what.split(' ');
    const subject: Rich = [`${system || wholeTarget(verb)} on `, ...who];
    const past = kPast[verb] ?? verb;
    return length(fault) < 0.1
      ? [upper(when(fault.from)) + ', ', ...subject, ` was ${past}.`]
      : [time, ...subject, ` was ${past === 'killed' ? 'dead' : past}.`];
  }
  if (fault.kind === 'impair') {
    const path: Rich = areApart(fault)
      ? ['between ', ...who]
      : fault.oneWay
        ? fault.reversed
          ? ['from ', ...others, ' to ', ...who]
          : ['from ', ...who, ' to ', ...others]
        : ['between ', ...who, ' and ', ...others];
    return [time, 'packets ', ...path, ` were impaired${now}: ${fault.what}.`];
  }
  if (areApart(fault)) return [time, ...who, ` were partitioned from each other${what}${now}.`];
  const refused = fault.kind === 'reject' ? ' (packets were rejected, not dropped)' : '';
  if (fault.oneWay) {
    const [from, to] = fault.reversed ? [others, who] : [who, others];
    // The reverse direction may have its own fault, with another duration.
    const shut = run.faults.some(
      other =>
        (other.kind === 'drop' || other.kind === 'reject') &&
        other.reversed !== fault.reversed &&
        other.hit.join() === fault.hit.join() &&
        overlaps(other, fault),
    );
    const back = shut ? '' : '; the reverse direction was open';
    return [time, 'nothing that ', ...from, ' sent reached ', ...to, `${what}${now}${refused}${back}.`];
  }
  return [time, ...who, ` ${isPlural(who) ? 'were' : 'was'} partitioned from `, ...others, `${what}${now}${refused}.`];
}

// Returns whether a packet fault has any number of sides other than two.
const areApart = ({ kind, sides }: Fault) => kind !== 'process' && sides.length !== 2;

// Returns whether a name from whom() is plural, as in "zones a and b", "m1 and m2" or "7 nodes".
const isPlural = (name: Rich) => /^zones | and | nodes\b/.test(plain(name).split(' (')[0]);

// Names all sides, such as "zones a, b+c and d" or "zone a, m1+m2 and m3".
function parties(run: Run, { sides }: Fault): Rich {
  const names = sides.map(side => run.place(side).map(part => (part === ' and ' || part === ', ' ? '+' : part)));
  const areZones = names.every(([first]) => typeof first === 'string' && first.startsWith('zone'));
  return areZones ? ['zones ', ...list(names.map(([, ...zones]) => zones)).flat()] : list(names).flat();
}

// Names a fault's target, such as "zone c (m3, the leader, and c1)".
function whom(run: Run, fault: Fault): Rich {
  if (areApart(fault)) return parties(run, fault);
  const hit = run.place(fault.hit);
  return typeof hit[0] === 'string' && hit[0].startsWith('zone') && fault.hit.length < 6
    ? [...hit, ' (', ...members(run, fault), ')']
    : hit;
}

function members(run: Run, fault: Fault): Rich {
  const names = fault.hit.map(node => ({ text: node, zone: run.zoneOf(node) }));
  return list(names).flatMap((part, i, all) => {
    if (typeof part === 'string' || names.length === 1 || !ledBefore(run, part.text, fault.from)) return [part];
    return [part, all[i + 1] === ' and ' ? ', the leader,' : ', the leader'];
  }) as Rich;
}

const when = (time: number) => (time < 0.05 ? 'at once' : `after ${span(time)}`);

// Returns a fault's timeline label, such as "zone b partitioned from zones a and c" or "zone b: etcd killed".
export const label = (run: Run, fault: Fault, brief = false) =>
  named(run, fault, brief) + (isProven(run, fault) ? '' : ` (not proven${run.verdict === 'running' ? ' yet' : ''})`);

function named(run: Run, fault: Fault, brief: boolean): string {
  const place = plain(areApart(fault) ? parties(run, fault) : run.place(fault.hit)),
    others = plain(run.place(fault.others));
  const what = fault.what && ` ${fault.what}`;
  if (fault.kind === 'process') return `${place}: ${describeProcessFault(fault)}`;
  if (fault.kind === 'impair') return brief || areApart(fault) ? `${place}:${what}` : `${place} – ${others}:${what}`;
  if (areApart(fault)) return `${place} partitioned${what}`;
  if (fault.oneWay)
    return `one-way partition from ${fault.reversed ? others : place} to ${fault.reversed ? place : others}${what}`;
  return brief ? `${place} partitioned${what}` : `${place} partitioned from ${others}${what}`;
}
