// The index of the DC/OS guide (experiments/guide/guide.toml). It lists every sentence of the guide, and the
// experiments and checks that test each caveat and recommendation.
//
//   [[statement]]
//   id          = "T1-C1a"
//   topology    = "T1"                  # T1 to T4, or general
//   kind        = "caveat"              # or recommendation
//   text        = "If an agent-only zone fails, ..."   # verbatim
//   experiments = ["t1-c1-agent-zone-fails"]           # names in catalogue/; may be empty
//   checks      = ["P-04"]              # of `zonequake check`; may be empty
//   note        = "not built: ..."      # optional
//   [[other]]                           # neither a caveat nor a recommendation
//   text        = "..."
//   [[overview]]                        # a row of the table that ends `run --all`, and of docs/guide.md
//   title       = "An agent zone fails"
//   caveats     = ["T1-C1"]             # the `caveat` of its experiments
//   time        = "apps run elsewhere"  # optional: the event whose time is shown
//   measured_by = ["t1-c1-agent-zone-fails/rescheduled-elsewhere"]  # EXPERIMENT/EXPECTATION; the first that ran counts
#pragma once

#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/toml/position.h"

namespace zq {

struct GuideStatement {
  std::string id;
  std::string topology;
  std::string kind;
  std::string text;
  std::vector<std::string> experiments;
  std::vector<std::string> checks;
  std::string note;
  Position position;
};

struct OverviewRow {
  std::string title;
  std::vector<std::string> caveats;
  std::string time;
  std::vector<std::string> measured_by;
};

struct GuideIndex {
  std::vector<GuideStatement> statements;  // in the order of the guide
  std::vector<std::string> other;
  std::vector<OverviewRow> overview;
};

// Both read guide.toml. The error lists every problem, one "FILE:LINE:COLUMN: message" per line. A statement without
// experiments and checks must have a note.
Result<GuideIndex> load_guide(const std::string& path);
Result<GuideIndex> parse_guide(const std::string& text, const std::string& path);

}  // namespace zq
