// The run as results/report/html.cpp embeds it. Most keys are those of results/run.schema.json.

export interface Segment {
  from_ns: number;
  until_ns: number;
  scope: Record<string, any>;
  treatment: 'drop' | 'reject' | 'impair';
  impairment?: number;
  period_ns?: number;
}

export interface Plan {
  groups: { group: number; nodes: string[]; schedule: { direction: string; peer: number; segments: Segment[] }[] }[];
  impairments: { text: string }[];
  processes: {
    what: string;
    nodes: string[];
    system: string;
    part?: string;
    hook: string;
    at_ns: number;
    undo_at_ns: number;
  }[];
}

export interface Verdict {
  expectation: string;
  title: string;
  during: string;
  quote: string;
  definition: string;
  verdict: string;
  evidence: string;
  at_mono_ns: number | null;
}

export interface Proof {
  name: string;
  packets: boolean;
  processes: boolean;
  nodes: string[];
  from_mono_ns: number | null;
  until_mono_ns: number | null;
  status: 'proven' | 'incomplete' | 'unproven' | 'pending' | 'not-injected';
  findings: { code: string; text: string }[];
}

export interface Expectation {
  expectation: string;
  title: string;
  verdict: string;
  code: string;
  measured: string;
  bound: string;
  used: number | null; // the share of its time bound that it took
}

export interface WitnessOperation {
  node: string;
  op: string;
  text: string;
  outcome: 'ok' | 'fail' | 'unknown';
  start_mono_ns: number;
  end_mono_ns: number | null;
}

export interface Violation {
  code: string;
  class: 'safety' | 'damage' | 'outage' | 'note';
  text: string;
  system: string;
  documented: string; // why the system's manual admits it, if it does
  from_mono_ns: number;
  until_mono_ns: number;
  witness: WitnessOperation[];
}

export interface Stage {
  from_mono_ns: number;
  until_mono_ns: number;
  lost_zones: string[];
  outcome: 'met' | 'missed' | 'still-failing' | 'too-few-requests' | 'not-observed' | 'short-of-cpu' | 'similar-page';
  expected: boolean;
  requests: number;
  failed: number;
  p99_ns: number | null;
  when: string;
  recovery: string;
  evidence: string;
}

export interface Service {
  name: string;
  target: string;
  rate: number;
  objective: string;
  stages: Stage[];
}

// The requests of one zone's clients to a service. The zone of the controller is empty.
export interface Traffic {
  service: string;
  zone: string;
  from_mono_ns: number;
  step_ns: number;
  steps: ([failed: number, requests: number] | null)[]; // null: not observed
}

export interface Suspect {
  kind: string;
  weak: boolean;
  text: { finding: string; log: string; remedy: string; library?: string; code?: string };
}

export interface Diagnosis {
  service?: string;
  wrong_writes_mono_ns?: number[]; // each begins a step of 250 ms
  title: string;
  suspects: Suspect[];
  story?: { time: string; text: string }[];
  notes: string[];
}

// See results/diagnosis/dependency_map.h for these three.
export interface Component {
  kind: 'service' | 'program' | 'unknown' | 'outside';
  name: string;
  ports: number[];
  zones: { zone: string; nodes: number }[];
  examples: string[]; // of its nodes or addresses
}

export interface Dependency {
  client: number;
  server: number;
  protocol: string;
  port: number;
  routes: { from: string; to: string; crosses_fault: boolean }[];
  dropped: number;
  suspect: number | null;
  only_zone: { text: string } | null;
}

export interface DependencyMap {
  zones: string[];
  components: Component[];
  dependencies: Dependency[];
  omitted: number; // further dependencies
  coverage: string;
}

// A pattern of the same log on several nodes. `node`, `source` and `example` are those of one of them.
export interface LogPattern {
  node: string;
  nodes: number;
  source: string;
  example: string;
  message: string; // the main part of the example
  quoted: boolean; // by a suspect
  first_mono_ns: number;
  counts: number[]; // of each second
}

export interface LogExcerpt {
  node: string;
  source: string;
  lines: string[];
  skipped_bytes: number;
  error: string;
}

// The ReportModel of results/report/report_model.h. The HTML report displays it and decides nothing itself.
export interface Report {
  score: string;
  reason: string;
  codes: string[];
  remarks: string[];
  proofs: Proof[];
  injected: string;
  cleanup: string;
  restored: boolean | null;
  expectations: Expectation[];
  services?: Service[];
  workloads?: { name: string }[];
  diagnoses?: Diagnosis[];
  new_in_logs?: string[];
  violations: Violation[];
  invariants_held: string[];
  alerts: { summary: string; rules: { signal: string; alertname: string; severity: string; state: string }[] };
}

// The Milestone of results/report/cluster_events.h.
export interface Milestone {
  kind:
    | `${'' | 'scheduler-'}${'elected' | 'deposed'}`
    | `${'instance' | 'server'}-${'started' | 'stopped'}`
    | 'marked'
    | 'unmarked'
    | 'active';
  subject: string;
  first_mono_ns: number;
  last_mono_ns: number;
  nodes: string[];
  events: number;
  follows_gap: boolean;
}

export interface Node {
  name: string;
  zone: string;
  group: number;
  roles: string;
  addresses: string;
  agentless: boolean;
  dumps_taken: boolean;
  dumps_equal: boolean;
  difference: string[];
  clock_uncertainty_ns: number;
}

export interface Evidence {
  node: string;
  dropped_packets: number;
  impaired_packets: number;
}

export interface Path {
  stage: string;
  from: string;
  to: string;
  expected_cut: boolean | number;
  sent: number;
  received: number;
  rtt_p50_ns: number;
}

export interface Document {
  format?: 'zonequake-run';
  zonequake_version: string;
  answer?: { verdict: string; headline: string };
  setup?: { kind: string; name: string; value: string; text: string }[];
  run: {
    id: number;
    title: string;
    caveat: string;
    reason: string;
    verdict: string;
    experiment_path: string;
    experiment_text: string;
    cluster_name: string;
    cluster_path: string;
    cluster_text: string;
    setup_hash?: string;
    labels: Record<string, string>;
    variables: Record<string, number>;
    versions: Record<string, string>;
    started_wall_ns: number;
    started_mono_ns: number;
    ended_wall_ns: number | null;
    fault_mono_ns: number | null;
  };
  report: Report;
  milestones: Milestone[];
  traffic?: Traffic[];
  dependency_map?: DependencyMap;
  logs?: { patterns: LogPattern[]; excerpts: LogExcerpt[]; is_shortened: boolean; is_masked?: boolean };
  plan: Plan | null;
  phases: {
    name: string;
    planned_from_ns: number;
    planned_until_ns: number;
    from_mono_ns: number | null;
    until_mono_ns: number | null;
  }[];
  nodes: Node[];
  verdicts: Verdict[];
  evidence: Evidence[];
  paths: Path[];
  events: { at_mono_ns: number; kind: string; node: string; text: string }[];
  // Three numbers per segment: milliseconds since the previous segment's last sample, its length, and its value or
  // null. They are text that is parsed on demand, because a large run has a million and few are displayed.
  series: { signal: string; labels: Record<string, string>; stale_ms: number; segments: string }[];
}
