// `zonequake import`: writes a recording as a file of steps.
#include <filesystem>

#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/inputs.h"
#include "controller/cli/result_files.h"
#include "controller/cli/terminal.h"
#include "experiments/format/recording/import.h"

namespace zq {
namespace {

struct ImportArguments {
  std::string recording, output;
};

Result<int> import_steps(const ImportArguments& arguments) {
  if (!names_recording(arguments.recording)) {
    return fail(ErrorCode::kInput,
                "cannot import that: expected a .har file, a curl command in quotes, or a .curl file that has one");
  }
  ZQ_TRY(const ImportedSteps imported, import_recording(arguments.recording));
  // The user may have edited the steps since.
  if (std::error_code error; std::filesystem::is_regular_file(arguments.output, error))
    return fail(ErrorCode::kInput, "{} exists; remove it, or choose another name", arguments.output);
  if (arguments.output.empty()) {
    fmt::print("{}", imported.text);
  } else {
    ZQ_RETURN_IF_ERROR(write_results(arguments.output, imported.text));
    print_now(stdout, fmt::format("wrote {}\n", arguments.output));
  }
  print_warnings(imported.doubts);
  return kExitPassed;
}

}  // namespace

void add_import_command(CLI::App& app, int& exit_code) {
  auto arguments = std::make_shared<ImportArguments>();
  CLI::App* command = app.add_subcommand("import", "Turn a browser's recording or a curl command into steps");
  command->footer(
      "The steps have references in place of passwords and cookies. See `zonequake help recordings`.\n\n"
      "Examples:\nzonequake import order.har -o order.toml\nzonequake import 'curl http://web:3000/orders -d item=1'");
  command->add_option("recording", arguments->recording, "A .har file, a curl command, or a .curl file that has one")
      ->required();
  command->add_option("--output,-o", arguments->output, "Write the steps to this new file (default: print them)")
      ->option_text("FILE");
  on_call(command, arguments, exit_code, import_steps);
}

}  // namespace zq
