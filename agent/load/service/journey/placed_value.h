// Puts values into the texts of a request, each escaped for its place. docs/steps.md has the rules.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "agent/base/error.h"

namespace zq {

// Returns a string as it is, and any other value as JSON.
[[nodiscard]] std::string text_of_value(const nlohmann::json& value);

// Returns the text as it is, and in each form that escaping may give it.
[[nodiscard]] std::vector<std::string> escaped_forms(const std::string& text);

// Each function replaces the placeholders of a text. If a value cannot arrive unchanged in its place, it fails with
// kRefused and a message that has the value's name, but nothing of the value.
class PlacedValues {
 public:
  // Both are objects, and must outlive this. A secret hides a value of the same name.
  PlacedValues(const nlohmann::json& secrets, const nlohmann::json& values) : secrets_(secrets), values_(values) {}

  // Escapes nothing.
  [[nodiscard]] std::string in_text(const std::string& text) const;
  [[nodiscard]] Result<std::string> in_url(const std::string& url) const;
  [[nodiscard]] Result<std::string> in_header(const std::string& name, const std::string& text) const;
  // `content_type` is empty if the request has none of its own.
  [[nodiscard]] Result<std::string> in_body(const std::string& body, const std::string& content_type) const;
  [[nodiscard]] Result<std::string> in_message(const std::string& message) const;

  // Returns whether a response has the text, in which the server may have escaped the values as JSON or HTML.
  [[nodiscard]] bool is_shown(const std::string& text, const std::string& response) const;

 private:
  struct Place;
  template <class Escape>
  [[nodiscard]] Result<std::string> fill(const std::string& text, const Escape& escape) const;

  const nlohmann::json& secrets_;
  const nlohmann::json& values_;
};

}  // namespace zq
