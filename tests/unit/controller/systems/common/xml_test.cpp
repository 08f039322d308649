#include "controller/systems/common/xml.h"

#include <gtest/gtest.h>

#include <string>

namespace zq {
namespace {

std::string nested(int levels, const std::string& inside = "") {
  std::string text;
  for (int i = 0; i < levels; ++i) text += "<a>";
  text += inside;
  for (int i = 0; i < levels; ++i) text += "</a>";
  return text;
}

TEST(Xml, OfAnyDepthEndsNoProgram) {
  EXPECT_TRUE(parse_xml(nested(kDeepestXml)));
  EXPECT_FALSE(parse_xml(nested(kDeepestXml + 1)));
  EXPECT_FALSE(parse_xml(nested(200'000)));
  // An end tag in an attribute, a comment or CDATA ends nothing.
  std::string hidden;
  for (int i = 0; i < 100'000; ++i) hidden += "<a b='/></a>'><!--</a>--><![CDATA[</a>]]><?x </a>?>";
  EXPECT_FALSE(parse_xml(hidden));
}

TEST(Xml, ElementsBesideEachOtherAreNoDepth) {
  std::string list = "<?xml version=\"1.0\"?><!-- <a> -->";
  std::string inside;
  for (int i = 0; i < 10'000; ++i) inside += "<b c=\"<\"/><d></d>";
  const auto root = parse_xml(list + nested(1, inside));
  ASSERT_TRUE(root);
  EXPECT_EQ(root->get_child("a").size(), 20'000U);
}

TEST(Xml, WhatIsNoneIsNothing) {
  for (const char* text : {"<", "<a", "<a b=\"", "<a></a></a>", "</a>", "<!DOCTYPE a><a/>", "<!ENTITY x \"y\">",
                           "<a><!--", "<a><![CDATA["}) {
    EXPECT_FALSE(parse_xml(text)) << text;
  }
}

}  // namespace
}  // namespace zq
