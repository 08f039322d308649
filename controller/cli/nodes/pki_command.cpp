#include <fmt/ranges.h>

#include <filesystem>

#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/inputs.h"
#include "controller/fleet/authority.h"
#include "controller/fleet/credentials.h"
#include "results/report/table.h"

namespace zq {
namespace {

constexpr const char* kOnNodes = "/etc/zonequake/identity.pem";

std::string default_folder() { return std::filesystem::path(identity_path()).parent_path() / "pki"; }

struct PkiArguments {
  std::string folder = default_folder();
  std::string role;
  std::vector<std::string> names;
  std::string cluster;
  std::chrono::days valid_for{365};
  bool drop_old = false;
};

void print_issued(const std::vector<Authority::IssuedIdentity>& all) {
  Table table;
  for (const auto& [certificate, path] : all) {
    const int days = certificate.days_left();
    table.add({{"Role", std::string(to_string(certificate.identity.role))},
               {"Name", certificate.identity.name},
               {"Valid for", days < 0 ? "expired" : fmt::format("{} days", days),
                days < kFewDays ? Style::kBad : Style::kPlain, Table::Align::kRight},
               {"Identity", path}});
  }
  fmt::print("{}", table.render(terminal_width(), wants_color(STDOUT_FILENO)));
}

Result<int> init(const PkiArguments& arguments) {
  ZQ_TRY(const Authority authority, Authority::create(arguments.folder));
  ZQ_TRY(const auto own, authority.issue({Role::kOperator, own_identity_name()}, arguments.valid_for));
  fmt::print(
      "Created a certificate authority in {}. Back it up and keep it private: anyone who can read it controls "
      "every agent.\n",
      arguments.folder);
  const std::string identity = identity_path();
  std::error_code error;
  if (std::filesystem::exists(identity, error)) {
    fmt::print("Your existing identity is unchanged: {}\nYour identity from the new authority: {}\n", identity,
               own.path);
  } else {
    std::filesystem::create_directories(std::filesystem::path(identity).parent_path(), error);
    std::filesystem::create_symlink(std::filesystem::absolute(own.path), identity, error);
    if (error) return fail(ErrorCode::kInput, "{}: {}", identity, error.message());
    fmt::print("You are the operator {}; your identity is {}\n", own.certificate.identity.name, identity);
  }
  fmt::print("Next: zonequake agents pki issue agent --cluster FILE\n");
  return kExitPassed;
}

Result<int> issue(const PkiArguments& arguments) {
  const auto role = find_role(arguments.role);
  if (!role)
    return fail(ErrorCode::kInput, "unknown role '{}'; expected one of {}", arguments.role, fmt::join(kRoles, ", "));
  std::vector<std::string> names = arguments.names;
  if (!arguments.cluster.empty()) {
    if (*role != Role::kAgent) return fail(ErrorCode::kInput, "--cluster can only be used with 'pki issue agent'");
    ZQ_TRY(const Cluster cluster, find_cluster(arguments.cluster));
    for (const Node& node : cluster.nodes) {
      if (node.has_agent()) names.push_back(node.name);
    }
  }
  if (names.empty()) return fail(ErrorCode::kInput, "pass the names to certify, or --cluster FILE for agents");
  ZQ_TRY(const Authority authority, Authority::open(arguments.folder));
  std::vector<Authority::IssuedIdentity> all;
  for (const std::string& name : names) {
    ZQ_TRY(auto issued, authority.issue({*role, name}, arguments.valid_for));
    all.push_back(std::move(issued));
  }
  print_issued(all);
  if (*role == Role::kAgent) {
    fmt::print("Copy each file to its node as {}, readable only by root. A running agent reloads it automatically.\n",
               kOnNodes);
  } else {
    fmt::print("Give each file to its owner, to be saved as ~/.config/zonequake/identity.pem.\n");
  }
  return kExitPassed;
}

Result<int> list(const PkiArguments& arguments) {
  ZQ_TRY(const Authority authority, Authority::open(arguments.folder));
  ZQ_TRY(const auto all, authority.issued());
  print_issued(all);
  return kExitPassed;
}

Result<int> rotate(const PkiArguments& arguments) {
  ZQ_TRY(Authority authority, Authority::open(arguments.folder));
  ZQ_TRY(const auto before, authority.issued());
  ZQ_RETURN_IF_ERROR(authority.rotate(arguments.drop_old ? Authority::Old::kDropped : Authority::Old::kTrusted));
  std::vector<Authority::IssuedIdentity> all;
  for (const auto& old : before) {
    ZQ_TRY(auto issued, authority.issue(old.certificate.identity, arguments.valid_for));
    all.push_back(std::move(issued));
  }
  print_issued(all);
  fmt::print(
      "{}\n",
      arguments.drop_old
          ? "Replace each old identity file with the new one. Old and new identities reject each other."
          : "Replace each old identity file with the new one, in any order. Old and new identities trust each other "
            "until the next rotation.");
  return kExitPassed;
}

}  // namespace

void add_pki_command(CLI::App& app, int& exit_code) {
  const auto arguments = std::make_shared<PkiArguments>();
  CLI::App* pki = app.add_subcommand("pki", "Manage the TLS certificates of agents and controllers");
  pki->require_subcommand(1);
  pki->footer(
      "An agent on a Unix socket needs no certificate, because only root can reach it. An agent on TCP accepts "
      "any client with a certificate from the same authority: an observer (read-only) or an operator (injects, "
      "heals and halts faults).\n\n"
      "Examples:\n"
      "zonequake agents pki init\n"
      "zonequake agents pki issue agent --cluster prod.toml\n"
      "zonequake agents pki issue observer bob");
  const auto add = [&](const char* name, const char* what, Result<int> (*work)(const PkiArguments&)) {
    CLI::App* command = pki->add_subcommand(name, what);
    command->add_option("--dir", arguments->folder,
                        "Directory of the certificate authority (default: pki next to your own certificate file, "
                        "usually ~/.config/zonequake/pki)");
    on_call(command, arguments, exit_code, work);
    return command;
  };
  const auto set_validity = [arguments](const std::string& text) {
    arguments->valid_for = std::chrono::ceil<std::chrono::days>(parse_age_of("--for", text).value_or(Nanos{}));
    if (arguments->valid_for.count() < 1 || arguments->valid_for.count() > 3650)
      throw CLI::ValidationError("--for", "expected from 1d to 3650d");
  };
  const auto add_validity = [&](CLI::App* command) {
    command->add_option_function<std::string>("--for", set_validity, "How long certificates are valid (default: 365d)")
        ->option_text("TIME");
  };
  add_validity(add("init", "Create a certificate authority and your own operator certificate", init));
  CLI::App* issue_command = add("issue", "Issue a certificate and key for an agent, an observer or an operator", issue);
  issue_command->add_option("role", arguments->role, "agent, observer or operator")->required();
  issue_command
      ->add_option("names", arguments->names, "Names to issue for; for an agent, its node's name in the cluster file")
      ->option_text("NAMES...");
  issue_command->add_option("--cluster,-c", arguments->cluster,
                            "Issue for every node in this cluster file that has an agent");
  add_validity(issue_command);
  add("list", "List the issued certificates and when they expire", list);
  CLI::App* rotate_command = add("rotate", "Generate a new authority key and reissue every certificate", rotate);
  rotate_command->add_flag("--drop-old", arguments->drop_old,
                           "Stop trusting certificates signed by the old key; use this if it is compromised");
  add_validity(rotate_command);
}

}  // namespace zq
