// What was done to whom, in a sentence for each fault.
import { leaders } from './facts';
import { inWords, isWhole, kPast, together, type Fault } from './faults';
import { length, overlaps } from './line';
import { plain, type Rich, type Run } from './model';
import { isProven } from './proof';
import { list, some, span, upper } from './words';

export function done(run: Run): Rich[] {
  const { faults } = run;
  if (!faults.length) return [[nothing(run)]];
  const told = together(faults, [...run.nodes.keys()]);
  const same = (a: Fault, b: Fault) =>
    Math.abs(a.from - b.from) < 1 && Math.abs(a.until - b.until) < 1 && a.hit.join() === b.hit.join();
  const cut = told.find(one => one.kind === 'drop' && isWhole(one) && !areApart(one));
  const killed = cut && told.find(one => one.what === 'kill' && same(one, cut));
  if (cut && killed && told.length === 2) {
    const down = ' was down: every process on it was dead, and not a packet went in or out.';
    return [asProven(run, [cut, killed], [`For ${lasted(run, cut)}, `, ...whom(run, cut), down])];
  }
  const sentences = told.slice(0, 4).map(fault => asProven(run, [fault], describe(run, fault)));
  if (told.length > 4) sentences.push([`${upper(some(told.length - 4, 'more fault'))} followed: see the timeline.`]);
  return sentences;
}

// Nodes tell at the end what they did: till then, and where they could not, there is only the plan.
function asProven(run: Run, faults: Fault[], [first, ...rest]: Rich): Rich {
  if (faults.every(fault => isProven(run, fault))) return [first, ...rest];
  const plan = `Planned, but not proven${run.verdict === 'running' ? ' yet' : ''}: `;
  return [{ text: plan, strong: true }, `${first}`.charAt(0).toLowerCase() + `${first}`.slice(1), ...rest];
}

// Why there was no fault.
function nothing({ planned, verdict, document }: Run): string {
  const goesOn = verdict === 'running';
  // The page draws only what happens between nodes.
  if (document.report.proofs.some(one => one.status !== 'not-injected')) return document.report.injected;
  if (!document.plan) {
    if (document.run.fault_mono_ns !== null) return 'What was done to the cluster is not recorded.';
    return goesOn ? 'Nothing is planned yet.' : 'No fault was set: the run ended before it had a plan.';
  }
  if (!planned)
    return goesOn ? 'No fault is planned: this run only watches.' : 'No fault was planned: this run only watched.';
  if (goesOn) return 'The fault has not come yet.';
  if (verdict === 'unfinished') return 'The fault had not come yet when this copy was made.';
  return 'The fault never came: the run ended before it.';
}

// A fault that is in force where the record ends may have lasted longer.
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
    now = fault.repeats ? ', again and again' : '';
  if (fault.kind === 'process') {
    if (fault.what.startsWith('hook')) return [`${upper(when(fault.from))}, ${fault.what} was run for `, ...who, '.'];
    const [verb, system] = fault.what.split(' ');
    const subject: Rich = [system ? `${system} on ` : 'every process on ', ...who];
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
  if (areApart(fault)) return [time, ...who, ` could not exchange a single packet with each other${what}${now}.`];
  const refused = fault.kind === 'reject' ? ' (each was refused, not lost in silence)' : '';
  if (fault.oneWay) {
    const [from, to] = fault.reversed ? [others, who] : [who, others];
    // The way back may have a fault of its own, for another time.
    const shut = run.faults.some(
      one =>
        (one.kind === 'drop' || one.kind === 'reject') &&
        one.reversed !== fault.reversed &&
        one.hit.join() === fault.hit.join() &&
        overlaps(one, fault),
    );
    const back = shut ? '' : '; the way back was open';
    return [time, 'nothing that ', ...from, ' sent reached ', ...to, `${what}${now}${refused}${back}.`];
  }
  return [time, ...who, ' could not exchange a single packet with ', ...others, `${what}${now}${refused}.`];
}

// Whether there are not just two sides, of which one is larger.
const areApart = ({ kind, sides }: Fault) => kind !== 'process' && sides.length !== 2;

// "zones a, b+c and d", "zone a, m1+m2 and m3"
function parties(run: Run, { sides }: Fault): Rich {
  const names = sides.map(side => run.place(side).map(part => (part === ' and ' || part === ', ' ? '+' : part)));
  const areZones = names.every(([first]) => typeof first === 'string' && first.startsWith('zone'));
  return areZones ? ['zones ', ...list(names.map(([, ...zones]) => zones)).flat()] : list(names).flat();
}

// "zone c (m3, which led, and c1)"
function whom(run: Run, fault: Fault): Rich {
  if (areApart(fault)) return parties(run, fault);
  const hit = run.place(fault.hit);
  return typeof hit[0] === 'string' && hit[0].startsWith('zone') && fault.hit.length < 6
    ? [...hit, ' (', ...members(run, fault), ')']
    : hit;
}

function members(run: Run, fault: Fault): Rich {
  const led = (node: string) =>
    leaders(run)
      .slice(0, 1)
      .some(role => role.nodes.some(one => one.node === node && one.line.at(fault.from - 0.01) > 0));
  const names = fault.hit.map(node => ({ text: node, zone: run.zoneOf(node) }));
  return list(names).flatMap((part, i, all) => {
    if (typeof part === 'string' || names.length === 1 || !led(part.text)) return [part];
    return [part, all[i + 1] === ' and ' ? ', which led,' : ', which led'];
  }) as Rich;
}

const when = (time: number) => (time < 0.05 ? 'at once' : `after ${span(time)}`);

// For the timeline: "zone b cut off from zones a and c", "nothing from zone c to zone a", "zone b: etcd killed".
export const label = (run: Run, fault: Fault, brief = false) =>
  named(run, fault, brief) + (isProven(run, fault) ? '' : ' (not proven)');

function named(run: Run, fault: Fault, brief: boolean): string {
  const place = plain(areApart(fault) ? parties(run, fault) : run.place(fault.hit)),
    others = plain(run.place(fault.others));
  const what = fault.what && ` ${fault.what}`;
  if (fault.kind === 'process') return `${place}: ${inWords(fault)}`;
  if (fault.kind === 'impair') return brief || areApart(fault) ? `${place}:${what}` : `${place} – ${others}:${what}`;
  if (areApart(fault)) return `${place} cut apart${what}`;
  if (fault.oneWay)
    return `nothing from ${fault.reversed ? others : place} to ${fault.reversed ? place : others}${what}`;
  return brief ? `${place} cut off${what}` : `${place} cut off from ${others}${what}`;
}
