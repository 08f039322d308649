// The namespaces of a program that sends requests to a service.
#pragma once

#include <string>

namespace zq {

// Where a client runs. By default it has the namespaces of the thread that starts it.
struct ClientPlace {
  std::string netns = {};  // the name of a network namespace
  std::string etc = {};    // see SubprocessOptions
};

}  // namespace zq
