// Keeps the text about a large cluster short: nodes are counted by zone, and a message that many nodes repeat appears
// once. It only lays out text. Verdicts, the store and JSON use the complete records.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "results/records/findings.h"

namespace zq {

struct NodeMessage {
  std::string text;
  std::string node = {};  // Empty if the message is not about one node.
  std::string kind = {};  // Facts in which similar messages must agree, such as a finding's code.
};

class Digest {
 public:
  // Messages of one kind that differ only in node names and in words with digits, such as addresses and times.
  struct Similar {
    std::vector<std::size_t> indexes;
    std::vector<std::string> nodes;  // each once
  };

  Digest() = default;  // shortens nothing

  // Takes all nodes of the cluster, as records with a `name` and a `zone`.
  template <class Record>
  explicit Digest(const std::vector<Record>& nodes, std::string Record::* name = &Record::name) {
    for (const Record& node : nodes) {
      zone_of_[node.*name] = node.zone;
      ++zone_sizes_[node.zone];
    }
  }

  // Returns false if the cluster is so small that list() and merge() shorten nothing.
  [[nodiscard]] bool is_large() const { return zone_of_.size() > kLargestSmall; }

  // Joins a few names. Many become "902 nodes: all 900 in zone a; b4, b7 in zone b".
  [[nodiscard]] std::string list(const std::vector<std::string>& nodes, std::string_view separator = ", ") const;
  // Groups the messages, in the order of their first appearance.
  [[nodiscard]] std::vector<Similar> group(const std::vector<NodeMessage>& messages) const;

  // Keeps the first of many similar items, and appends their count and nodes to its `text`. `describe` returns an
  // item's NodeMessage, and is called in order.
  template <class Item>
  [[nodiscard]] std::vector<Item> merge(const std::vector<Item>& items, auto describe,
                                        std::string Item::* text = &Item::text) const {
    std::vector<NodeMessage> messages;
    for (const Item& item : items) messages.push_back(describe(item));
    std::vector<Item> merged;
    for (const auto& [index, suffix] : kept(messages)) merged.emplace_back(items[index]).*text += suffix;
    return merged;
  }
  // These merge in the same way, and return the texts.
  [[nodiscard]] std::vector<std::string> texts(const std::vector<NodeMessage>& messages) const;
  [[nodiscard]] std::vector<std::string> texts(const Findings& findings, FindingEffect effect) const;
  [[nodiscard]] std::vector<RunFinding> merge(const Findings& findings) const;

 private:
  static constexpr std::size_t kLargestSmall = 24;  // as in results/report/web/src/model.ts

  [[nodiscard]] std::string pattern_of(std::string_view text) const;
  // Returns the indexes of the messages to show, each with the text to append.
  [[nodiscard]] std::map<std::size_t, std::string> kept(const std::vector<NodeMessage>& messages) const;

  std::map<std::string, std::string, std::less<>> zone_of_;
  std::map<std::string, std::size_t, std::less<>> zone_sizes_;
};

}  // namespace zq
