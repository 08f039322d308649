#include "controller/run/process_steps.h"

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

}  // namespace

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
    state.record.node = cluster_.nodes[step.node].name;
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
             step.name == old.name && step.argv == old.argv && step.env == old.env && step.at == old.at &&
             step.undo == old.undo && step.processes == old.processes;
    });
    if (same == states_.end() && old.trial) {  // its hook was rescheduled
      if (known.child && !known.done) kill_commands({&known});
      if (!known.done) end(known, "");
      continue;
    }
    if (same == states_.end()) {  // a bug: replanning must not change past steps
      problems_.push_back(
          fmt::format("the step '{}' on {} was dropped from the run's plan after it had begun; check its effect and "
                      "undo it manually: {}",
                      known.record.step, known.record.node, known.record.target));
      continue;
    }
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
      // A witness whose hook has just ended in this loop has no record yet.
      if (state.step.undo || written) {
        begin(state);
      } else if (state.recorded_at && now - *state.recorded_at > kRecordTimeout) {
        skip(state, "skipped because the results store could not be written in time");
      }
    }
    if (state.done && !state.step.undo && !state.record.error.empty() && first) {
      first = fail(ErrorCode::kUnavailable, "{} on {} failed: {} ({})", state.record.step, state.record.node,
                   state.record.error, state.record.target);
    }
  }
  return first;
}

void ProcessSteps::end_commands() {
  std::vector<State*> running;
  for (State& state : states_) {
    if (state.begun && !state.done) poll_hook(state);
    if (state.child && !state.done && !state.step.undo) running.push_back(&state);
  }
  kill_commands(running);
  for (State* state : running)
    end(*state, state->step.trial ? "" : "it still ran when the faults ended, and was killed");
}

void ProcessSteps::kill_commands(const std::vector<State*>& running) {
  if (running.empty()) return;
  std::set<pid_t> sessions;
  for (const State* state : running) sessions.insert(state->child->pid());
  if (const std::vector<pid_t> left = end_sessions(std::move(sessions)); !left.empty()) {
    problems_.push_back(fmt::format("cannot end a hook's command; wait for process {}, and then check the hook's nodes",
                                    fmt::join(left, ", ")));
  }
  for (State* state : running) (void)state->child->wait_until(real_clock.now());  // reaps it
}

void ProcessSteps::begin_undo() {
  end_commands();
  for (State& state : states_) {
    if (state.begun || state.done) continue;
    if (state.recorded_at) skip(state, "skipped because the faults had already ended");
    if (state.step.undo && !state.step.verb && wanted(state)) begin(state);
  }
}

void ProcessSteps::undo_all(const std::function<void()>& pause) {
  begin_undo();
  // A testbed's restarts block, so they come after the hooks.
  std::vector<State*> restarts;
  for (State& state : states_) {
    if (state.step.undo && !state.begun && wanted(state)) restarts.push_back(&state);
  }
  for (State* state : restarts) begin(*state);
  const auto is_running = [](const State& state) { return state.begun && !state.done; };
  while (std::ranges::any_of(states_, is_running)) {
    pause();
    for (State& state : states_) {
      if (is_running(state)) poll_hook(state);
    }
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
  for (const std::string& word : step.argv) request.argv.push_back(step.secrets.put_into(word));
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
  if (!state.child) return;
  const std::optional<int> code = state.child->wait_until(real_clock.now());
  const std::optional<ControllerStep::Trial>& trial = state.step.trial;
  const bool is_in_time = clock_.now() < (trial ? fault_at_ + trial->until : state.deadline);
  if (!code) {
    if (is_in_time) return;
    kill_commands({&state});
  }
  std::string error;
  if (trial) {
    if (is_in_time && (code == 0) != trial->succeeds) {
      error = trial->succeeds
                  ? "the hook's 'witness' command did not detect the hook's effect just before its undo command ran"
                  : "the hook's 'witness' command, which should detect the hook's effect, already succeeds before the "
                    "hook runs, so it proves nothing";
    }
  } else if (!code) {
    error = fmt::format("it timed out after {} and was killed", format_duration(state.step.timeout));
  } else if (*code != 0) {
    error = fmt::format("exit code {}", *code);
  }
  end(state, error);
}

void ProcessSteps::end(State& state, const std::string& error) {
  state.done = true;
  if (state.output) state.record.output = take_output(state.output);
  state.record.error = error;
  state.record.done_mono_ns = to_ns(clock_.now());
  log_.put(state.record);
  if (error.empty() || !state.step.undo) return;
  problems_.push_back(fmt::format("{} on {} failed ({}); run it manually: {}", state.record.step, state.record.node,
                                  error, state.record.target));
}

}  // namespace zq
