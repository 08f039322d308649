#include "agent/os/file.h"

#include <gmock/gmock.h>
#include <unistd.h>

namespace zq {
namespace {

using ::testing::HasSubstr;

TEST(ReadFile, GivesAllOfIt) {
  const auto text = read_file("/proc/self/maps");  // has no size, and more than one read gives
  ASSERT_TRUE(text) << text.error().message;
  EXPECT_THAT(*text, HasSubstr("[stack]"));
}

TEST(ReadFile, StopsAtItsLimit) {
  EXPECT_EQ(read_file("/dev/zero", 1).error().message, "/dev/zero: is larger than the limit of 1 MiB");
  const UniqueFd file = memory_file("large", "").value();
  const std::string path = fmt::format("/proc/self/fd/{}", file.get());
  ASSERT_EQ(::ftruncate(file.get(), 1 << 20), 0);
  EXPECT_TRUE(read_file(path, 1));
  ASSERT_EQ(::ftruncate(file.get(), off_t{1} << 40), 0);
  EXPECT_EQ(read_file(path, 1).error().code, ErrorCode::kInput);
}

TEST(ReplaceFile, AcceptsANameWithoutADirectory) {
  const std::string name = fmt::format("replaced-{}", ::getpid());
  EXPECT_TRUE(replace_file(name, "text"));
  EXPECT_TRUE(remove_file(name));
}

TEST(ReadFile, DistinguishesAMissingOne) {
  const auto missing = read_file("/nonexistent/file");
  ASSERT_FALSE(missing);
  EXPECT_EQ(missing.error().code, ErrorCode::kNotFound);
  EXPECT_EQ(missing.error().message, "/nonexistent/file: cannot be read: No such file or directory");
}

// A directory stands in for a process under /proc that ends while it is read.
TEST(ReadFile, WhatCanBeOpenedAndNotReadIsAnError) {
  const auto directory = read_file("/proc/self");
  ASSERT_FALSE(directory);
  EXPECT_EQ(directory.error().code, ErrorCode::kKernel);
  EXPECT_THAT(directory.error().message, HasSubstr("Is a directory"));
}

}  // namespace
}  // namespace zq
