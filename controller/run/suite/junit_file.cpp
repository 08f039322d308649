#include "controller/run/suite/junit_file.h"

#include <boost/property_tree/ptree.hpp>
#include <boost/property_tree/xml_parser.hpp>
#include <sstream>

#include "agent/base/list.h"

namespace zq {
namespace {

using boost::property_tree::ptree;

// Runners nest their suites as they like.
void add_failed_tests(const ptree& element, std::vector<std::string>& names) {
  for (const auto& [tag, child] : element) {
    if (tag != "testcase") {
      add_failed_tests(child, names);
    } else if (child.count("failure") + child.count("error") > 0) {
      add_once(names, child.get("<xmlattr>.name", child.get("<xmlattr>.classname", std::string("a test"))));
    }
  }
}

}  // namespace

std::vector<std::string> failed_tests_in(const std::string& xml) try {
  std::istringstream input(xml);
  ptree document;
  boost::property_tree::read_xml(input, document);
  std::vector<std::string> names;
  add_failed_tests(document, names);
  return names;
} catch (const boost::property_tree::ptree_error&) {
  return {};
}

}  // namespace zq
