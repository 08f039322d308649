// Expands the templates of recipes, such as "{ip}:2379". docs/systems.md lists the variables.
#pragma once

#include <map>
#include <set>
#include <string>

#include "agent/base/error.h"
#include "agent/toml/toml_reader.h"
#include "controller/site/layout.h"
#include "experiments/format/cluster/cluster.h"

namespace zq::testbed {

struct TemplateContext {
  const Cluster* cluster = nullptr;
  std::string agent_binary;
  std::string bin_dir;                                       // for {bin:NAME}; empty: only PATH
  const Node* node = nullptr;                                // if null, node variables are errors
  const AppSpec* app = nullptr;                              // if null, app variables are errors
  const std::map<std::string, std::string>* vars = nullptr;  // if null, {var:NAME} is an error
  std::set<std::string>* programs = nullptr;                 // if set, collects the NAME of each {bin:NAME}

  [[nodiscard]] TemplateContext for_node(const Node& other) const {
    TemplateContext copy = *this;
    copy.node = &other;
    return copy;
  }
};

using TemplateText = TomlString;

// Expands the template. Returns kInput with its position for unknown variables, unmatched braces or invalid selectors.
Result<std::string> expand(const TemplateText& text, const TemplateContext& context);

}  // namespace zq::testbed
