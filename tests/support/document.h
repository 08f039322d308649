// Tables of documents that tests generate and compare.
#pragma once

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>
#include <sstream>
#include <string>
#include <string_view>

namespace zq::test {

// Fails unless the document, named from the checkout's root, has the text between the two marks. With ZQ_WRITE=1 in the
// environment, writes it there.
inline void expect_document_has(std::string_view document, std::string_view begin_mark, std::string_view end_mark,
                                const std::string& text) {
  const std::string path = fmt::format("{}/{}", ZQ_SOURCE_DIR, document);
  std::ostringstream found;
  found << std::ifstream(path).rdbuf();
  std::string whole = found.str();
  std::size_t begin = whole.find(begin_mark);
  const std::size_t end = whole.find(end_mark);
  ASSERT_TRUE(begin < end && end != std::string::npos) << "its marks are gone";
  begin += begin_mark.size();
  const std::string wanted = "\n" + text + "\n";
  if (std::getenv("ZQ_WRITE") != nullptr) {
    std::ofstream(path) << whole.replace(begin, end - begin, wanted);
    return;
  }
  EXPECT_EQ(whole.substr(begin, end - begin), wanted) << "ZQ_WRITE=1 writes it anew";
}

}  // namespace zq::test
