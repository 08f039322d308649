#include "controller/run/processes/process_steps.h"

#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <iterator>
#include <map>
#include <set>

#include "agent/os/file.h"
#include "agent/os/proc.h"
#include "controller/systems/trusted_files.h"
#include "results/store/redact.h"

extern char** environ;

namespace zq {
namespace {

constexpr Nanos kPoll = std::chrono::milliseconds(20);
// How long processes get to exit before they are killed.
constexpr Nanos kEndTimeout = std::chrono::seconds(2);
// A hook or testbed action is recorded before it runs. It is skipped if that write takes longer than this.
constexpr Nanos kRecordTimeout = std::chrono::seconds(2);
// How long a hook's command gets to exit after each of SIGTERM and SIGKILL, while its undo waits.
constexpr Nanos kExitGrace = std::chrono::milliseconds(250);
constexpr Nanos kWitnessPause = std::chrono::seconds(1);
constexpr std::size_t kOutputKept = 2000;

// Returns the command as a shell line, with references instead of secrets.
std::string command_line(const ControllerStep& step) {
  std::vector<std::string> words;
  for (const auto& [name, value] : step.env) words.push_back(fmt::format("{}={}", name, value));
  std::ranges::copy(step.argv, std::back_inserter(words));
  return fmt::format("{}", fmt::join(words, " "));
}

// Returns the end of a command's output as one line, with its secrets redacted.
std::string take_output(const UniqueFd& file) {
  const off_t size = ::lseek(file.get(), 0, SEEK_END);
  const off_t kept = static_cast<off_t>(kOutputKept);
  std::string text(static_cast<std::size_t>(std::clamp<off_t>(size, 0, kept)), '\0');
  const ssize_t got = ::pread(file.get(), text.data(), text.size(), size > kept ? size - kept : 0);
  text.resize(static_cast<std::size_t>(std::max<ssize_t>(got, 0)));
  text = redact_line(text);
  std::replace(text.begin(), text.end(), '\n', ' ');
  while (!text.empty() && text.back() == ' ') text.pop_back();
  return text;
}

// Returns a failed step's error, with the end of its output.
std::string cause_of_failure(const ProcessRecord& record) {
  constexpr std::size_t kOutputShown = 300;
  if (record.output.empty()) return record.error;
  return record.error + ": " +
         record.output.substr(record.output.size() - std::min(record.output.size(), kOutputShown));
}

// Returns the running processes of `sessions`, to which it adds the sessions that their children have begun.
std::vector<pid_t> follow_sessions(std::set<pid_t>& sessions) {
  std::multimap<pid_t, pid_t> members, begun_from;  // processes and sessions, each by session
  for (const pid_t process : list_processes()) {
    const std::optional<ProcessStat> info = read_process_stat(process);
    const pid_t session = ::getsid(process);
    if (!info || info->has_exited || session <= 0) continue;
    members.emplace(session, process);
    if (const pid_t above = ::getsid(info->parent); above > 0) begun_from.emplace(above, session);
  }
  for (std::size_t known = 0; known != sessions.size();) {
    known = sessions.size();
    for (const auto& [above, session] : begun_from) {
      if (sessions.contains(above)) sessions.insert(session);
    }
  }
  std::vector<pid_t> found;
  for (const auto& [session, process] : members) {
    if (sessions.contains(session)) found.push_back(process);
  }
  return found;
}

// Ends the commands that lead `sessions` with all that they have started, and returns the processes that remain.
// Their process groups are not enough: timeout(1) and shells with job control begin new ones.
std::vector<pid_t> end_sessions(std::set<pid_t> sessions) {
  std::vector<pid_t> left = follow_sessions(sessions);
  // sudo passes SIGTERM on to a command that this process may not signal.
  for (const int signal : {SIGTERM, SIGKILL}) {
    const MonoTime deadline = real_clock.now() + kExitGrace;
    std::set<pid_t> signalled;
    while (!left.empty() && real_clock.now() < deadline) {
      std::ranges::sort(left);  // parents first, or a script would go on to its next command
      for (const pid_t process : left) {
        if (signalled.insert(process).second) (void)::kill(process, signal);
      }
      real_clock.sleep_for(kPoll);
      left = follow_sessions(sessions);
    }
  }
  return left;
}

// For the commands that are part of no fault.
ProcessSteps::Log without_log() {
  return {.put = [](const ProcessRecord&) {}, .is_written = [] { return true; }};
}

// Returns the undo of the hook as the cluster file has it now.
Result<ControllerStep> undo_of_record(const Cluster& cluster, const UndoRecord& record) {
  const HookSpec* const hook = cluster.find_hook(record.hook());
  if (hook == nullptr || hook->undo.empty())
    return fail(ErrorCode::kInput, "the cluster file has no such [[hook]] with an undo");
  Plan plan;
  if (hook->is_for_zones) {
    plan.zone_hooks.push_back({hook->name, record.place()});
  } else if (const Node* const node = cluster.find_node(record.place())) {
    plan.processes.push_back(
        {.nodes = {static_cast<NodeId>(node - cluster.nodes.data())}, .system = {}, .hook = hook->name});
  } else {
    return fail(ErrorCode::kInput, "the cluster has no such node");
  }
  ZQ_TRY(ProcessSchedule schedule, schedule_processes(cluster, plan, false, {}));
  std::erase_if(schedule.controller, [](const ControllerStep& step) { return !step.undo; });
  schedule.controller.front().undoes.reset();
  ZQ_RETURN_IF_ERROR(prepare_hooks(cluster, schedule.controller));
  return std::move(schedule.controller.front());
}

Status complete_undo(const Cluster& cluster, const UndoRecord& record,
                     const std::function<void(const std::string&)>& print) {
  if (cluster.has_file) ZQ_RETURN_IF_ERROR(check_trusted(cluster.path));
  ZQ_TRY(ControllerStep undo, undo_of_record(cluster, record));
  std::set<pid_t> sessions;
  for (const pid_t process : record.find_commands()) sessions.insert(::getsid(process));
  sessions.erase(::getsid(0));  // the hook may have called this command
  // The hook's command had one timeout to run, and its effect has another to show.
  undo.may_show_late = !sessions.empty() || record.age() < 2 * undo.timeout;
  if (const std::vector<pid_t> left = end_sessions(std::move(sessions)); !left.empty())
    return fail(ErrorCode::kUnavailable, "its command still runs as process {}", fmt::join(left, ", "));
  Site site;
  ProcessSteps::Log log = without_log();
  log.announce = print;
  ProcessSteps steps(cluster, real_clock, site, {std::move(undo)}, real_clock.now(), std::move(log));
  steps.undo_all([] { real_clock.sleep_for(kPoll); });
  const ProcessRecord done = steps.records().front();
  if (done.error.empty()) return record.remove();
  return fail(ErrorCode::kUnavailable, "`{}` failed: {}", done.target, cause_of_failure(done));
}

}  // namespace

Status prepare_hooks(const Cluster& cluster, std::vector<ControllerStep>& steps) {
  for (ControllerStep& step : steps) {
    std::vector<std::string> words = step.argv;
    words.insert(words.end(), step.witness.begin(), step.witness.end());
    for (const auto& [name, value] : step.env) words.push_back(value);
    if (Status read = step.secrets.read(words); !read)
      return std::unexpected(std::move(read).error().with_context(step.name + " for " + step.place(cluster)));
    if (step.hook.empty() || !step.undo || !step.undoes) continue;
    steps[*step.undoes].undo_record =
        UndoRecord::new_path(cluster, step.hook, step.zone.empty() ? step.place(cluster) : step.zone);
  }
  return {};
}

Status check_zone_hooks(const Cluster& cluster, std::vector<ControllerStep> steps, const std::stop_token& stop) {
  std::erase_if(steps, [](const ControllerStep& step) { return !step.repeat_until; });
  for (ControllerStep& witness : steps) {
    witness.at = {};
    witness.undoes.reset();
    witness.repeat_until.reset();
    // A failover has nothing to do in a zone without the primary.
    witness.exit_codes = cluster.find_hook(witness.hook)->undo.empty() ? std::set{0, 1} : std::set{1};
  }
  Site site;
  ProcessSteps running(cluster, real_clock, site, std::move(steps), real_clock.now(), without_log());
  Status status = running.take_due(real_clock.now());
  while (status && !running.are_in_force() && !stop.stop_requested()) {
    real_clock.sleep_for(kPoll);
    status = running.take_due(real_clock.now());
  }
  running.begin_undo();  // ends the other commands
  if (stop.stop_requested()) return fail(ErrorCode::kCancelled, "stopped by the user");
  if (status) return {};
  return fail(ErrorCode::kUnavailable, "{}; it must exit with 1 before its hook has run, so no fault was injected",
              status.error().message);
}

Nanos longest_undo(const Cluster& cluster) {
  Nanos longest{};
  for (const HookSpec& hook : cluster.hooks) {
    // A witness may still run at the limit, and one more round follows it.
    const Nanos checked = UndoCheck::limit(hook.is_for_zones, hook.timeout) + 3 * (hook.timeout + kWitnessPause);
    longest = std::max(longest, hook.witness.empty() ? hook.timeout : checked);
  }
  return longest;
}

Status complete_undos(const Cluster& cluster, Nanos wait, const std::function<void(const std::string&)>& print) {
  const MonoTime deadline = real_clock.now() + wait;
  std::vector<std::string> left;
  for (const std::string& path : UndoRecord::list(cluster)) {
    Result<UndoRecord> record = UndoRecord::take(path);
    const std::string what = UndoRecord::describe(path);
    if (!record && record.error().code == ErrorCode::kRefused && wait > Nanos{})
      print(fmt::format("waiting for a zonequake that still runs to undo {}", what));
    while (!record && record.error().code == ErrorCode::kRefused && real_clock.now() < deadline) {
      real_clock.sleep_for(kPoll);
      record = UndoRecord::take(path);
    }
    if (!record && record.error().code == ErrorCode::kNotFound) continue;
    if (!record) {
      left.push_back(fmt::format("cannot undo {}: {}", what, record.error().message));
    } else if (const Status undone = complete_undo(cluster, *record, print); !undone) {
      left.push_back(fmt::format("cannot undo {}: {}; repeat this command, or undo it yourself and delete {}", what,
                                 undone.error().message, path));
    } else {
      print(fmt::format("undid {}, which an earlier run had left", what));
    }
  }
  return left.empty() ? Status() : fail(ErrorCode::kUnavailable, "{}", fmt::join(left, "\n"));
}

ProcessSteps::ProcessSteps(const Cluster& cluster, Clock& clock, Site& site, std::vector<ControllerStep> steps,
                           MonoTime fault_at, Log log)
    : cluster_(cluster), clock_(clock), site_(site), fault_at_(fault_at), log_(std::move(log)) {
  add(std::move(steps));
  announce_kills();
}

void ProcessSteps::announce_kills() {
  std::vector<std::string> nodes;
  for (const State& state : states_) {
    const bool is_ahead = clock_.now() < fault_at_ + state.step.since;
    if (state.step.verb == ProcessVerb::kStart && !state.begun && is_ahead) nodes.push_back(state.record.node);
  }
  site_.expect_kill(nodes);
}

void ProcessSteps::add(std::vector<ControllerStep> steps) {
  for (ControllerStep& step : steps) {
    State& state = states_.emplace_back();
    state.record.node = step.place(cluster_);
    state.record.step = step.name;
    state.record.heals = step.undo;
    state.record.target = !step.verb ? command_line(step) : std::string("the testbed's processes");
    state.step = std::move(step);
  }
  for (const State& state : states_) {
    if (!state.step.undo || !state.step.undoes) continue;
    states_[*state.step.undoes].record.undo = state.record.target;
  }
}

void ProcessSteps::replace(std::vector<ControllerStep> steps) {
  std::vector<State> before = std::exchange(states_, {});
  std::erase_if(before, [](const State& state) { return !state.begun && !state.recorded_at; });
  add(std::move(steps));
  for (State& known : before) {
    const ControllerStep& old = known.step;
    const auto same = std::ranges::find_if(states_, [&](const State& state) {
      const ControllerStep& step = state.step;
      return !state.begun && !state.recorded_at && step.verb == old.verb && step.node == old.node &&
             step.zone == old.zone && step.name == old.name && step.argv == old.argv && step.env == old.env &&
             step.at == old.at && step.undo == old.undo && step.processes == old.processes;
    });
    if (same == states_.end() && old.trial) {  // its hook was rescheduled
      if (known.child && !known.done) kill_commands({&known});
      if (!known.done) end(known, "");
      continue;
    }
    if (same == states_.end()) {  // a bug: replanning must not change past steps
      problems_.push_back(
          fmt::format("the action '{}' on {} was dropped from the run's plan after it had begun; check its effect and "
                      "undo it manually: {}",
                      known.record.step, known.record.node, known.record.target));
      continue;
    }
    same->step.undo_record = old.undo_record;
    known.step = same->step;
    *same = std::move(known);
  }
  announce_kills();
}

bool ProcessSteps::wanted(const State& state) const {
  if (!state.step.undo) return true;
  if (state.step.undoes) return states_[*state.step.undoes].begun;
  return clock_.now() >= fault_at_ + state.step.since;
}

Status ProcessSteps::take_due(MonoTime now) {
  const auto is_due = [&](const State& state) {
    if (state.begun || state.done || now < fault_at_ + state.step.at) return false;
    if (!state.step.undoes) return true;
    // An undo waits until its step is done: running "power on" and "power off" together could leave the node off.
    return states_[*state.step.undoes].done;
  };
  bool waits = false;
  for (State& state : states_) {
    if (!is_due(state) || state.step.undo) continue;
    if (!state.recorded_at) record(state);
    waits = true;
  }
  const bool written = !waits || log_.is_written();
  Status first;
  for (State& state : states_) {
    if (state.begun && !state.done) poll_hook(state);
    if (is_due(state)) {
      if (state.step.undo) {
        begin(state);
      } else if (state.recorded_at) {  // a witness whose hook has just ended in this loop has no record yet
        begin_if_recorded(state, written, now);
      }
    }
    if (state.done && !state.step.undo && !state.record.error.empty() && first) {
      first = fail(ErrorCode::kUnavailable, "{} on {} failed: {} ({})", state.record.step, state.record.node,
                   cause_of_failure(state.record), state.record.target);
    }
  }
  return first;
}

void ProcessSteps::begin_if_recorded(State& state, bool is_in_store, MonoTime now) {
  const auto& undo = state.undo_record;
  if (!is_in_store || (undo.valid() && undo.wait_for(kPoll) != std::future_status::ready)) {
    if (now - *state.recorded_at > kRecordTimeout) skip(state, "skipped because it could not be recorded in time");
  } else if (undo.valid() && !undo.get()) {
    skip(state,
         fmt::format("skipped because its undo cannot be recorded: {}; set XDG_STATE_HOME to a writable directory",
                     undo.get().error().message));
  } else {
    begin(state);
  }
}

bool ProcessSteps::are_in_force() const {
  return std::ranges::all_of(states_,
                             [](const State& state) { return state.done || state.step.undo || state.step.trial; });
}

void ProcessSteps::end_commands() {
  std::vector<State*> running;
  for (State& state : states_) {
    if (state.begun && !state.done) poll_hook(state);
    if (state.begun && !state.done && !state.step.undo) running.push_back(&state);
  }
  kill_commands(running);
  for (State* state : running)
    end(*state, state->step.trial ? "" : "it still ran when the faults ended, and was killed");
}

void ProcessSteps::kill_commands(const std::vector<State*>& running) {
  std::set<pid_t> sessions;
  for (const State* state : running) {
    if (state->child) sessions.insert(state->child->pid());
  }
  if (sessions.empty()) return;
  if (const std::vector<pid_t> left = end_sessions(std::move(sessions)); !left.empty()) {
    problems_.push_back(fmt::format("cannot end a hook's command; wait for process {}, and then check the hook's nodes",
                                    fmt::join(left, ", ")));
  }
  for (State* state : running) {
    if (state->child) (void)state->child->wait_until(real_clock.now());  // reaps it
  }
}

void ProcessSteps::begin_undo() {
  end_commands();
  for (State& state : states_) {
    if (state.begun || state.done) continue;
    if (state.recorded_at) skip(state, "skipped because the faults had already ended");
    if (state.step.undo && !state.step.verb && wanted(state)) begin(state);
  }
}

void ProcessSteps::undo_all(const std::function<void()>& pause, Await await) {
  begin_undo();
  // A testbed's restarts block, so they come after the hooks.
  std::vector<State*> restarts;
  for (State& state : states_) {
    if (state.step.undo && !state.begun && wanted(state)) restarts.push_back(&state);
  }
  for (State* state : restarts) begin(*state);
  const auto is_running = [](const State& state) { return state.begun && !state.done; };
  const auto is_awaited = [&](const State& state) {
    const bool is_node_witness = state.check && state.step.zone.empty() && state.record.done_mono_ns;
    return is_running(state) && (await == Await::kAll || !is_node_witness);
  };
  while (std::ranges::any_of(states_, is_awaited)) {
    pause();
    for (State& state : states_) {
      if (is_running(state)) poll_hook(state);
    }
  }
  release_undo_records();
}

void ProcessSteps::release_undo_records() {
  for (const State& undo : states_) {
    if (!undo.step.undo || !undo.step.undoes || (undo.begun && !undo.done)) continue;
    auto& written = states_[*undo.step.undoes].undo_record;
    if (!written.valid() || written.wait_for(Nanos{}) != std::future_status::ready) continue;
    // A record that stays by mistake only causes a needless undo.
    if (written.get() && undo.record.error.empty()) (void)written.get()->remove();
    written = {};
  }
}

std::vector<ProcessRecord> ProcessSteps::records() const {
  std::vector<ProcessRecord> all;
  for (const State& state : states_) all.push_back(state.record);
  return all;
}

std::vector<std::string> ProcessSteps::take_problems() { return std::exchange(problems_, {}); }

void ProcessSteps::record(State& state) {
  state.recorded_at = clock_.now();
  state.record.planned_mono_ns = to_ns(fault_at_ + state.step.at);
  state.record.began_mono_ns = to_ns(*state.recorded_at);
  if (!state.step.undo_record.empty())
    state.undo_record = std::async(std::launch::async, &UndoRecord::create, state.step.undo_record);
  log_.put(state.record);
}

void ProcessSteps::skip(State& state, const std::string& why) {
  state.record.began_mono_ns.reset();
  end(state, why);
}

void ProcessSteps::begin(State& state) {
  state.begun = true;
  if (!wanted(state)) {
    state.done = true;
    return;
  }
  if (!state.recorded_at) record(state);
  state.record.began_mono_ns = to_ns(clock_.now());
  if (const ControllerStep& step = state.step; !step.witness.empty()) {
    // The steps that wait for the same hook are its undo and the runs of its witness.
    const bool was_detected = step.undoes && std::ranges::any_of(states_, [&](const State& other) {
                                return other.step.undoes == step.undoes && !other.step.undo && !other.step.trial &&
                                       other.begun && other.done && other.record.error.empty();
                              });
    state.check.emplace(UndoCheck::Hook{.is_for_zone = !step.zone.empty(),
                                        .timeout = step.timeout,
                                        .may_show_late = step.may_show_late && !was_detected},
                        clock_.now());
  }
  if (!state.step.verb) return begin_hook(state);
  const Status done = *state.step.verb == ProcessVerb::kKill ? site_.kill({state.record.node}) : restart(state);
  end(state, done ? "" : done.error().message);
  announce_kills();
}

Status ProcessSteps::restart(const State& state) {
  const std::string& node = state.record.node;
  const auto& names = state.step.processes;
  // An old process that is still running must not be mistaken for the restarted one.
  const MonoTime deadline = clock_.now() + kEndTimeout;
  while (true) {
    ZQ_TRY(const auto processes, site_.status());
    const bool alive = std::ranges::any_of(processes, [&](const auto& process) {
      return process.alive && process.node == node && process.name != kTestbedAgent &&
             (names.empty() || std::ranges::find(names, process.name) != names.end());
    });
    if (!alive) break;
    if (clock_.now() >= deadline) {
      if (!names.empty()) {
        return fail(ErrorCode::kTimeout, "{} is still running after it was signalled to exit", fmt::join(names, " "));
      }
      ZQ_RETURN_IF_ERROR(site_.kill({node}));
      break;
    }
    clock_.sleep_for(kPoll);
  }
  return site_.restart({node});
}

void ProcessSteps::begin_hook(State& state) {
  auto output = memory_file("zonequake-hook", "");
  if (!output) return end(state, output.error().message);
  state.output = std::move(*output);
  testbed::SpawnRequest request;
  const ControllerStep& step = state.step;
  const bool runs_witness = state.check && state.check->next() == UndoCheck::Next::kWitness;
  for (const std::string& word : runs_witness ? step.witness : step.argv)
    request.argv.push_back(step.secrets.put_into(word));
  std::string& program = request.argv.front();
  program = testbed::find_program(program, {}).value_or(program);
  for (const auto& [name, value] : step.env) {
    request.env.push_back(fmt::format("{}={}", name, step.secrets.put_into(value)));
  }
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view variable(*entry);
    if (!step.env.contains(std::string(variable.substr(0, variable.find('='))))) {
      request.env.emplace_back(variable);
    }
  }
  if (!step.undo_record.empty()) request.env.push_back(UndoRecord::marker(step.undo_record));
  request.output = request.errors = fmt::format("/proc/self/fd/{}", state.output.get());
  auto child = testbed::spawn(request);
  if (!child) {
    end(state, child.error().message);
    return;
  }
  state.deadline = clock_.now() + state.step.timeout;
  state.child.emplace(std::move(*child));
}

void ProcessSteps::poll_hook(State& state) {
  if (state.check) return poll_check(state);
  if (const auto until = state.step.repeat_until; until && clock_.now() > fault_at_ + *until) {
    kill_commands({&state});
    return end(state, fmt::format("it had not succeeded {} into the fault", format_duration(*until)));
  }
  if (!state.child) {
    if (state.step.repeat_until && clock_.now() >= state.deadline) begin_hook(state);
    return;
  }
  const std::optional<int> code = state.child->wait_until(real_clock.now());
  const std::optional<ControllerStep::Trial>& trial = state.step.trial;
  const bool is_in_time = clock_.now() < (trial ? fault_at_ + trial->until : state.deadline);
  if (!code) {
    if (is_in_time) return;
    kill_commands({&state});
  }
  if (state.step.repeat_until && code != 0) {
    state.record.output = take_output(std::exchange(state.output, {}));
    state.child.reset();
    state.deadline = clock_.now() + kWitnessPause;
    return;
  }
  std::string error;
  if (trial) {
    if (is_in_time && (code == 0) != trial->succeeds) {
      error = trial->succeeds
                  ? "the hook's 'witness' command did not detect the hook's effect just before its undo command ran"
                  : "the hook's 'witness' command, which should detect the hook's effect, already succeeds before the "
                    "hook runs, so it proves nothing";
    }
  } else if (!code || !state.step.exit_codes.contains(*code)) {
    error = describe_hook_exit(code, state.step.timeout);
  }
  end(state, error);
}

bool ProcessSteps::has_run_again(const State& undo) const {
  return std::ranges::any_of(states_, [&](const State& other) {
    return other.begun && other.step.hook == undo.step.hook && other.record.node == undo.record.node &&
           !other.step.undoes && !other.step.trial && !other.step.undo && other.step.at >= undo.step.at &&
           &other != &states_[undo.step.undoes.value_or(0)];
  });
}

void ProcessSteps::poll_check(State& state) {
  using Next = UndoCheck::Next;
  UndoCheck& check = *state.check;
  const Next running = check.next();
  // The witness would now detect the later fault, whose own undo is checked.
  if (state.record.done_mono_ns && has_run_again(state)) {
    kill_commands({&state});
    return end(state, check.doubt());
  }
  if (!state.child) {
    if (clock_.now() >= state.deadline) begin_hook(state);
    return;
  }
  const std::optional<int> code = state.child->wait_until(real_clock.now());
  if (!code) {
    if (clock_.now() < state.deadline) return;
    kill_commands({&state});
  }
  state.child.reset();
  check.take(code, state.deadline - state.step.timeout);
  const std::string output = take_output(std::exchange(state.output, {}));
  if (running == Next::kUndo || check.next() == Next::kFailed) state.record.output = output;
  // Servers get their time to start from the undo command's end, however long the witness takes.
  if (running == Next::kUndo) state.record.done_mono_ns = to_ns(clock_.now());
  if (check.next() == Next::kProven || check.next() == Next::kFailed) return end(state, check.doubt());
  if (running == Next::kUndo && check.next() == Next::kWitness) return begin_hook(state);
  state.deadline = clock_.now() + kWitnessPause;
  if (std::exchange(state.is_announced, true)) return;
  const std::string what = fmt::format("{} on {}", state.record.step, state.record.node);
  log_.announce(check.doubt().empty()
                    ? fmt::format("{}: checking for {} that the hook does not take effect late", what,
                                  format_duration(state.step.timeout))
                    : fmt::format("{}: {}; trying for up to {}", what, check.doubt(), format_duration(check.limit())));
}

void ProcessSteps::end(State& state, const std::string& error) {
  state.done = true;
  if (state.output) state.record.output = take_output(state.output);
  state.record.error = error;
  if (!state.record.done_mono_ns) state.record.done_mono_ns = to_ns(clock_.now());
  log_.put(state.record);
  if (error.empty() || !state.step.undo) return;
  problems_.push_back(fmt::format(
      "{} on {} failed ({}); {}: {}", state.record.step, state.record.node, cause_of_failure(state.record),
      state.step.verb ? "run it manually" : "the fault may still be in force, and `zonequake halt` tries it again",
      state.record.target));
}

}  // namespace zq
