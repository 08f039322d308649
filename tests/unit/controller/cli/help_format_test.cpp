#include "controller/cli/help_format.h"

#include <gmock/gmock.h>

namespace zq {
namespace {

using testing::HasSubstr;
using testing::Not;

std::string mistake(const std::string& line) {
  CLI::App app;
  app.require_subcommand(1);
  CLI::App* const run = app.add_subcommand("run");
  run->add_option("--cluster")->required();
  run->add_flag("--testbed");
  run->add_option("--allow");
  try {
    app.parse(line);
  } catch (const CLI::ParseError& error) {
    return describe_mistake(&app, error);
  }
  return "none";
}

TEST(DescribeMistake, NamesWhatWasMeant) {
  EXPECT_EQ(mistake("run --cluster x"), "none");
  EXPECT_THAT(mistake("rnu --cluster x"), HasSubstr("there is no 'rnu'; did you mean 'run'?"));
  EXPECT_THAT(mistake("run --clutser x"), HasSubstr("did you mean '--cluster'?"));
  EXPECT_THAT(mistake("dance"), HasSubstr("there is no command or option 'dance'"));
  EXPECT_THAT(mistake("run"), HasSubstr("--cluster is required"));
  EXPECT_THAT(mistake("run --cluster x --weather"), HasSubstr("--weather"));
}

TEST(HelpFormatter, SaysNothingOfWhatOnlyTheParserNeeds) {
  CLI::App app("Does it");
  app.formatter(std::make_shared<HelpFormatter>());
  app.footer("That is all.");
  bool set = false;
  CLI::Option* const list = app.add_flag("--list", set, "Shows them");
  app.add_flag("--json,--old-name", set, "As JSON")->needs(list);
  app.add_flag("--remove", set, "Removes them")->excludes(list);
  app.add_flag("--internal")->group("");
  const std::string help = app.help();
  EXPECT_THAT(help, Not(HasSubstr("old-name")));
  EXPECT_THAT(help, Not(HasSubstr("Needs")));
  EXPECT_THAT(help, Not(HasSubstr("Excludes")));
  EXPECT_THAT(help, Not(HasSubstr("\n\n\n")));
  EXPECT_THAT(help, HasSubstr("Shows them"));
}

}  // namespace
}  // namespace zq
