#include "controller/run/suite/junit_file.h"

#include <boost/property_tree/ptree.hpp>
#include <boost/property_tree/xml_parser.hpp>
#include <set>
#include <sstream>
#include <utility>

namespace zq {
namespace {

using boost::property_tree::ptree;

// Runners nest their suites as they like.
void add_failed_tests(const ptree& element, std::vector<std::string>& names, std::set<std::string>& seen) {
  for (const auto& [tag, child] : element) {
    if (tag != "testcase") {
      add_failed_tests(child, names, seen);
    } else if (child.count("failure") + child.count("error") > 0) {
      std::string name = child.get("<xmlattr>.name", child.get("<xmlattr>.classname", std::string("a test")));
      if (seen.insert(name).second) names.push_back(std::move(name));
    }
  }
}

}  // namespace

std::vector<std::string> failed_tests_in(const std::string& xml) try {
  std::istringstream input(xml);
  ptree document;
  boost::property_tree::read_xml(input, document);
  std::vector<std::string> names;
  std::set<std::string> seen;
  add_failed_tests(document, names, seen);
  return names;
} catch (const boost::property_tree::ptree_error&) {
  return {};
}

}  // namespace zq
