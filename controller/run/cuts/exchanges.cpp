#include "controller/run/cuts/exchanges.h"

#include <algorithm>
#include <map>
#include <ranges>
#include <tuple>

namespace zq {
namespace {

// Requests are alike if this share of their bytes agree. Those of one kind may consist mostly of their values.
constexpr double kLeastLikeness = 0.2;
// A request is like one of the idle time with this share, which leaves room for a time or a counter.
constexpr double kLikenessOfRepeat = 0.9;
constexpr Nanos kPromptFollower = std::chrono::milliseconds(20);
// That of TLS: the type, the version and the length. The rest of a record agrees only by chance.
constexpr std::size_t kHeaderOfRecord = 5;

bool is_encrypted_record(const MessageHead& head) { return head[0] == 0x17 && head[1] == 3 && head[2] == 3; }

MessagePattern pattern_of_request(const MessageHead& head) {
  MessagePattern pattern{head};
  std::fill_n(pattern.mask.begin(), is_encrypted_record(head) ? kHeaderOfRecord : head.size(), 0xff);
  return pattern;
}

// The padding of short requests does not count.
double likeness_of_requests(const MessageHead& request, const MessageHead& other) {
  const std::size_t length = is_encrypted_record(request) ? kHeaderOfRecord : request.size();
  std::size_t compared = 0, equal = 0;
  for (std::size_t at = 0; at < length; ++at) {
    if (request[at] == 0 && other[at] == 0) continue;
    ++compared;
    if (request[at] == other[at]) ++equal;
  }
  return compared == 0 ? 1 : static_cast<double>(equal) / static_cast<double>(compared);
}

}  // namespace

SeenExchanges exchanges_in(std::span<const SeenMessage> messages) {
  SeenExchanges exchanges;
  std::map<Flow::End, std::size_t> latest;
  for (const SeenMessage& message : messages) {
    const auto before = latest.find(message.client);
    const std::optional<std::size_t> previous = before == latest.end() ? std::nullopt : std::optional(before->second);
    const bool is_reply = message.kind == SeenMessage::Kind::kReply;
    if (is_reply && previous) {
      exchanges[*previous].has_reply = true;
      exchanges[*previous].is_hit |= message.is_hit;
    }
    if (is_reply && previous) continue;
    latest[message.client] = exchanges.size();
    exchanges.push_back(
        {message.head, message.client, message.at - messages.front().at, previous, is_reply, message.is_hit, is_reply});
  }
  return exchanges;
}

JourneyExchanges::JourneyExchanges(SeenExchanges idle, std::span<const SeenExchanges> journeys)
    : idle_(std::move(idle)) {
  std::vector<bool> is_own;
  for (const auto& [at, seen] : std::views::enumerate(journeys.front())) {
    exchanges_.push_back({seen, pattern_of_request(seen.head)});
    is_own.push_back(!is_background(journeys.front(), static_cast<std::size_t>(at)));
  }
  keep_only(is_own);
  for (const SeenExchanges& journey : journeys.subspan(1)) {
    const std::vector<std::optional<std::size_t>> positions = counterparts(journey);
    merge(journey, positions);
    keep_only(positions | std::views::transform(&std::optional<std::size_t>::has_value) |
              std::ranges::to<std::vector>());
  }
}

// A background task may send the same COMMIT as a journey. It is the journey's if it follows a request of the journey.
// A poll may follow one too, on a connection of the same pool, but it is not known to follow anything promptly.
bool JourneyExchanges::is_background(const SeenExchanges& journey, std::size_t at) const {
  const auto is_like = [&](std::size_t each) {
    return [&seen = journey[each]](const SeenExchange& other) {
      return other.client.address == seen.client.address &&
             likeness_of_requests(other.head, seen.head) >= kLikenessOfRepeat;
    };
  };
  const auto follows_promptly = [&](const SeenExchange& other) {
    return other.previous && !idle_[*other.previous].is_delivery &&
           other.after - idle_[*other.previous].after < kPromptFollower;
  };
  if (journey[at].is_delivery || std::ranges::none_of(idle_, is_like(at))) return false;
  const std::optional<std::size_t> previous = journey[at].previous;
  return !previous || std::ranges::any_of(idle_, is_like(*previous)) ||
         std::ranges::none_of(idle_ | std::views::filter(is_like(at)), follows_promptly);
}

std::vector<std::optional<std::size_t>> JourneyExchanges::counterparts(const SeenExchanges& journey) const {
  // The likest pairs first, so that a request that is missing does not take the counterpart of another. Equal ones pair
  // up in their order.
  std::vector<std::tuple<double, std::size_t, std::size_t>> pairs;
  for (std::size_t at = 0; at < journey.size(); ++at) {
    if (is_background(journey, at)) continue;
    for (std::size_t exchange = 0; exchange < exchanges_.size(); ++exchange) {
      const double likeness = likeness_of_requests(exchanges_[exchange].example.head, journey[at].head);
      if (likeness >= kLeastLikeness && exchanges_[exchange].example.is_delivery == journey[at].is_delivery)
        pairs.emplace_back(-likeness, exchange, at);
    }
  }
  std::ranges::sort(pairs);
  std::vector<std::optional<std::size_t>> positions(exchanges_.size());
  std::vector<bool> is_taken(journey.size());
  for (const auto& [unlikeness, exchange, at] : pairs) {
    if (positions[exchange] || is_taken[at]) continue;
    positions[exchange] = at;
    is_taken[at] = true;
  }
  // The COMMITs of a request and of a worker come in either order, so equal ones go by what they follow, if they can.
  for (const auto& [learned, position] : std::views::zip(exchanges_, positions)) {
    const std::optional<std::size_t>& previous = learned.example.previous;
    if (!position || !previous || !positions[*previous]) continue;
    const auto follower = std::ranges::find(journey, positions[*previous], &SeenExchange::previous);
    if (follower == journey.end() || follower->head != journey[*position].head) continue;
    const std::optional<std::size_t> better = static_cast<std::size_t>(follower - journey.begin());
    if (const auto other = std::ranges::find(positions, better); other != positions.end()) *other = position;
    position = better;
  }
  return positions;
}

void JourneyExchanges::merge(const SeenExchanges& journey, std::span<const std::optional<std::size_t>> positions) {
  for (const auto& [learned, position] : std::views::zip(exchanges_, positions)) {
    if (!position) continue;
    const SeenExchange& seen = journey[*position];
    for (std::size_t at = 0; at < seen.head.size(); ++at) {
      if (seen.head[at] != learned.pattern.bytes[at]) learned.pattern.mask[at] = 0;
    }
    learned.example.after = std::max(learned.example.after, seen.after);
    learned.example.has_reply |= seen.has_reply;
    std::optional<std::size_t>& previous = learned.example.previous;
    if (previous && positions[*previous] != seen.previous) previous.reset();
  }
}

void JourneyExchanges::keep_only(const std::vector<bool>& is_kept) {
  std::vector<std::optional<std::size_t>> moved(exchanges_.size());
  std::vector<Learned> kept;
  for (std::size_t at = 0; at < exchanges_.size(); ++at) {
    if (!is_kept[at]) continue;
    moved[at] = kept.size();
    std::optional<std::size_t>& previous = kept.emplace_back(exchanges_[at]).example.previous;
    if (previous) previous = moved[*previous];
  }
  exchanges_ = std::move(kept);
}

void JourneyExchanges::learn_from(const SeenExchanges& journey) { merge(journey, counterparts(journey)); }

MessageAim JourneyExchanges::aim_at(std::size_t exchange, bool loses_reply) const {
  const Learned& target = exchanges_[exchange];
  MessageAim aim{.request = target.pattern, .loses_reply = loses_reply, .is_delivery = target.example.is_delivery};
  if (target.example.previous) aim.previous = exchanges_[*target.example.previous].pattern;
  for (const Learned& earlier : std::span(exchanges_).first(exchange)) {
    const std::optional<std::size_t>& previous = earlier.example.previous;
    if (earlier.example.is_delivery == aim.is_delivery && aim.request.matches(earlier.example.head) &&
        aim.previous.matches(previous ? exchanges_[*previous].example.head : MessageHead()))
      ++aim.passes;
  }
  return aim;
}

bool JourneyExchanges::has_hit(std::size_t exchange, const SeenExchanges& journey) const {
  const auto hit = std::ranges::find_if(journey, &SeenExchange::is_hit);
  if (hit == journey.end()) return false;
  std::optional<std::size_t> seen = hit - journey.begin();
  if (is_background(journey, *seen) || hit->is_delivery != exchanges_[exchange].example.is_delivery) return false;
  for (std::optional<std::size_t> learned = exchange; learned; learned = exchanges_[*learned].example.previous) {
    if (!seen || likeness_of_requests(exchanges_[*learned].example.head, journey[*seen].head) < kLeastLikeness)
      return false;
    seen = journey[*seen].previous;
  }
  return true;
}

}  // namespace zq
