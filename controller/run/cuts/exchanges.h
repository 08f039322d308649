// Learns from a few journeys which exchanges with a store belong to each, and how to recognise them again although
// their values change, a pool hands out other connections, and background tasks talk to the store too.
#pragma once

#include <span>

#include "controller/run/cuts/message_gate.h"

namespace zq {

// A request of some time, such as that of one journey.
struct SeenExchange {
  MessageHead head = {};
  Flow::End client = {};
  Nanos after{};                             // the first of that time
  std::optional<std::size_t> previous = {};  // on the same connection, in the same time
  bool has_reply = false, is_hit = false;
  bool is_delivery = false;  // the store sent it to a client that was already waiting, as a worker is for a job
};
using SeenExchanges = std::vector<SeenExchange>;

[[nodiscard]] SeenExchanges exchanges_in(std::span<const SeenMessage> messages);

class JourneyExchanges {
 public:
  // `idle` is from a time without requests. An exchange counts if all the journeys have one like it.
  JourneyExchanges(SeenExchanges idle, std::span<const SeenExchanges> journeys);

  [[nodiscard]] std::size_t size() const { return exchanges_.size(); }
  // Returns the exchange as it was in the first journey.
  [[nodiscard]] const SeenExchange& operator[](std::size_t exchange) const { return exchanges_[exchange].example; }

  [[nodiscard]] MessageAim aim_at(std::size_t exchange, bool loses_reply) const;
  // Returns whether the hit in the journey is that exchange: it follows on its connection what it followed before, and
  // is no background traffic.
  [[nodiscard]] bool has_hit(std::size_t exchange, const SeenExchanges& journey) const;
  // Takes a journey in which a cut has missed. What differs in it is no longer looked at.
  void learn_from(const SeenExchanges& journey);

 private:
  struct Learned {
    SeenExchange example;  // its `previous` is a position among these, if all journeys agree
    MessagePattern pattern;
  };

  // Returns for each exchange the likest of the journey, if any is alike.
  [[nodiscard]] std::vector<std::optional<std::size_t>> counterparts(const SeenExchanges& journey) const;
  void merge(const SeenExchanges& journey, std::span<const std::optional<std::size_t>> positions);
  void keep_only(const std::vector<bool>& is_kept);
  [[nodiscard]] bool is_background(const SeenExchanges& journey, std::size_t at) const;

  SeenExchanges idle_;
  std::vector<Learned> exchanges_;
};

}  // namespace zq
