// Takes a recorded request apart into its values, any of which may become a placeholder, and writes it as a step.
#pragma once

#include <nlohmann/json.hpp>

#include "experiments/format/recording/recording.h"

namespace zq::recording {

// One value of a request, without the escapes of its place.
struct Slot {
  enum class Place { kPath, kQuery, kHeader, kField, kPart, kFileName, kJson, kBody };

  Place place;
  std::string name;  // of its field, key or header; for a segment of the path, the segment before it
  std::string value;
  bool is_number = false;  // in JSON
  // If set, `placeholder` stands for the value, with literal text around it.
  std::string placeholder = {}, before = {}, after = {};

  [[nodiscard]] bool is_in_body() const { return place >= Place::kField; }
  // Lets the placeholder stand for a part of the value. Returns false if the value lacks that.
  bool replace(const std::string& part, const std::string& by);
};

// Returns the text as a key of TOML.
[[nodiscard]] std::string toml_key(const std::string& name);

class RequestDraft {
 public:
  // It leaves out the headers that a client sets by itself. The exchange must outlive the draft.
  explicit RequestDraft(const Exchange& exchange);

  std::vector<Slot> slots;

  // Returns "http://shop:8080".
  [[nodiscard]] const std::string& server() const { return server_; }
  // Returns the lines of the keys that describe the request. A URL on `base` is written as a path.
  [[nodiscard]] std::string toml(const std::string& base) const;

 private:
  enum class Format { kNone, kForm, kParts, kJson, kText };

  void add_fields(Slot::Place place, std::string_view text);
  void add_headers();
  void add_json(const std::string& key, const nlohmann::json& value);
  [[nodiscard]] std::string url_text(const std::string& base) const;
  [[nodiscard]] std::string encoded_fields(Slot::Place place) const;
  [[nodiscard]] std::string table_of(Slot::Place place, const std::string& base) const;
  [[nodiscard]] std::string parts_text() const;
  [[nodiscard]] std::string json_text(const nlohmann::json& value, std::size_t& next_slot) const;

  const Exchange* exchange_;
  std::string server_;
  Format format_ = Format::kNone;
  nlohmann::json document_;
};

}  // namespace zq::recording
