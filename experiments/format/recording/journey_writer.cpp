#include "experiments/format/recording/journey_writer.h"

#include <absl/strings/ascii.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>
#include <set>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "agent/toml/hint.h"
#include "agent/toml/names.h"
#include "agent/toml/toml_writer.h"
#include "experiments/format/cluster/secret_reference.h"
#include "experiments/format/cluster/service_parse.h"
#include "experiments/format/cluster/step_parse.h"
#include "experiments/format/inline_secrets.h"
#include "experiments/format/plain_words.h"
#include "experiments/format/recording/confirmation.h"
#include "experiments/format/recording/page_links.h"
#include "experiments/format/recording/value_source.h"
#include "experiments/format/recording/visit.h"

namespace zq::recording {
namespace {

using Place = Slot::Place;

constexpr std::size_t kShortestRepeatedSecret = 8;
constexpr std::size_t kMostSteps = 50;
// Each reads all earlier responses.
constexpr std::size_t kMostSearches = 300;
constexpr std::size_t kMostReadsTried = 20;
constexpr std::size_t kShortestToken = 6, kLongestId = 200;
constexpr const char* kUnique = "unique";
// {unique} ends in 15 hexadecimal digits.
constexpr const char* kNewUuid = R"jq("00000000-0000-4000-8\($unique[-15:-12])-\($unique[-12:])")jq";

bool names_token(const std::string& name) {
  const std::string lower = lower_case(name);
  return suggests_secret(name) || std::ranges::any_of(std::array{"csrf", "xsrf", "token", "nonce", "authorization"},
                                                      [&](const char* word) { return lower.contains(word); });
}

std::string plain_word(std::string_view text) {
  std::string word = plain_name(fmt::to_string(fmt::join(words_of_name(text), "-")), NameRule::kPlain);
  std::ranges::replace(word, '-', '_');
  return is_name(word, NameRule::kSignal) ? word : "";
}

// Returns the last segment of the path that is a word.
std::string word_of_path(const std::string& url) {
  const std::string path = parse_url(url).path;
  for (const std::string_view segment : parts_between(path, "/") | std::views::reverse) {
    const std::string word =
        plain_word(segment.substr(0, segment.ends_with(".php") ? segment.rfind('.') : segment.npos));
    if (!word.empty() && !looks_random(segment) && std::ranges::none_of(segment, is_digit)) return word;
  }
  return "page";
}

std::string as_comment(const std::string& text) {
  constexpr std::size_t kWidth = 98;
  std::string lines = "#";
  for (const std::string_view word : parts_between(text, " \t\r\n")) {
    if (lines.size() - lines.rfind('#') + word.size() > kWidth) lines += "\n#";
    lines += " " + to_plain_text(word);
  }
  return lines + "\n";
}

class JourneyWriter {
 public:
  JourneyWriter(Visit visit, const std::string& name)
      : visit_(std::move(visit)), name_(service_name_for(name.empty() ? parse_url(visit_.base).host : name, {})) {}

  Result<ImportedSteps> write() && {
    choose_first_steps();
    if (!visit_.mark.empty()) choose_read_back();
    // Tying the values of a step adds those that it takes them from.
    while (!untied_.empty() && steps_.size() <= kMostSteps) {
      const std::size_t at = untied_.extract(untied_.begin()).value();
      if (exchange(at).body.size() > kLargestRequestBody)
        return fail(ErrorCode::kInput, "a request has a body of more than {} MiB", kLargestRequestBody >> 20);
      tie(steps_.at(at).request, at);
    }
    if (steps_.size() > kMostSteps)
      return fail(ErrorCode::kInput, "it needs more than {} steps; record only the login and one write", kMostSteps);
    if (read_back_) choose_confirmation();
    add_general_doubts();
    result_.text = text();
    return std::move(result_);
  }

 private:
  struct Step {
    RequestDraft request;
    std::map<std::string, std::string> keep = {};
  };
  struct Source {
    std::size_t at;
    std::string expression;
  };
  struct ReadBack {
    std::size_t step;  // that it belongs to
    std::string keys;
  };

  [[nodiscard]] const Exchange& exchange(std::size_t at) const { return visit_.exchanges[at]; }
  [[nodiscard]] bool is_once(std::size_t at) const { return last_once_ && at <= *last_once_; }
  [[nodiscard]] bool shows_mark(std::size_t at) const { return times_shown(exchange(at).response, visit_.mark) > 0; }
  void doubt(const std::string& text) { add_once(result_.doubts, to_plain_text(text)); }

  Step& add_step(std::size_t at) {
    if (!steps_.contains(at)) untied_.insert(at);
    return steps_.try_emplace(at, RequestDraft(exchange(at))).first->second;
  }

  void choose_first_steps() {
    const std::size_t last = visit_.write.value_or(visit_.exchanges.size() - 1);
    last_once_ = visit_.login;
    add_step(last);
    if (visit_.login) add_step(*visit_.login);
    std::set<std::string> cookies;
    for (std::size_t at = 0; at < visit_.exchanges.size() && steps_.size() <= kMostSteps; ++at) {
      // Without responses, nothing shows which requests matter.
      bool is_needed = !visit_.has_responses;
      for (const NamedText& cookie : exchange(at).response.cookies)
        is_needed |= cookies.insert(cookie.name).second && at < last;
      if (is_needed) add_step(at);
    }
    // A recording may lack the cookies, and the page with the form usually sets those that the login needs.
    for (std::size_t at = visit_.login.value_or(0); at-- > 0;) {
      if (!exchange(at).response.type.contains("html") || exchange(at).may_write()) continue;
      add_step(at);
      break;
    }
  }

  // Returns the first request that has sent the slot's value in the same role, which no later response can be the
  // source of.
  [[nodiscard]] std::size_t first_use(const Slot& slot, std::size_t at) const {
    const std::string in_query = slot.name + "=" + slot.value;
    const auto is_in = [](std::string_view url, const std::string& part) {
      const std::size_t found = url.find(part);
      return found != url.npos && (found + part.size() == url.size() || !is_name_character(url[found + part.size()]));
    };
    const auto has_sent_it = [&](const Exchange& earlier) {
      // The first segment of a path has no name.
      const std::string parent = slot.name.empty() ? server_of_url(earlier.url) : "/" + slot.name;
      return is_in(earlier.url, parent + "/" + slot.value) || is_in(earlier.url, in_query);
    };
    const auto first = std::ranges::find_if(visit_.exchanges | std::views::take(at), has_sent_it);
    return static_cast<std::size_t>(first - visit_.exchanges.begin());
  }

  // A token is taken from where the user got it last, unless a step already gets it.
  std::optional<Source> source_of_token(const WantedValue& wanted, std::size_t before) const {
    std::optional<Source> found;
    for (std::size_t at = before; at-- > 0;) {
      const std::optional<std::string> expression = expression_for_token(exchange(at).response, wanted);
      if (expression && (!found || steps_.contains(at))) found = {at, *expression};
      if (expression && steps_.contains(at)) break;
    }
    return found;
  }

  // In "/ann/issues/7" the number names the record, and "/inbox" names none. A slug has the words that were typed.
  [[nodiscard]] bool is_word_of_route(const std::string& value, const Response& response) const {
    const std::string target = response.url.substr(server_of_url(response.url).size());
    const auto was_typed = [&](const std::string& word) { return lower_case(visit_.mark).contains(word); };
    const bool may_be_route = std::ranges::any_of(target, is_digit) || (!target.empty() && is_plain_value(value));
    return may_be_route && std::ranges::none_of(value, is_digit) && !looks_random(value) &&
           !std::ranges::all_of(words_of_name(value), was_typed);
  }

  // Such a write changes the same record in each journey, so all but the last would seem lost.
  [[nodiscard]] bool write_has_fixed_id(const std::string& name, const std::string& id) const {
    return std::ranges::any_of(steps_.at(*visit_.write).request.slots, [&](const Slot& sent) {
      return sent.place != Place::kHeader && sent.place != Place::kPath && sent.placeholder.empty() &&
             sent.value == id && (sent.name == name || lower_case(sent.name) == "id");
    });
  }

  [[nodiscard]] bool is_search(std::size_t at) const {
    const auto asks_for_mark = [&](const Slot& slot) {
      return slot.place != Place::kHeader && slot.place != Place::kPath && slot.value.contains(visit_.mark);
    };
    return !visit_.mark.empty() && at > *visit_.write &&
           std::ranges::any_of(RequestDraft(exchange(at)).slots, asks_for_mark);
  }

  // Only what creates a record, or lists the one that was just written, has a name that the next journey will not get.
  std::optional<Source> source_of_id(const Slot& slot, std::size_t before) const {
    if (visit_.write && before > *visit_.write && write_has_fixed_id(slot.name, slot.value)) return std::nullopt;
    // A search must also find a write whose response was lost, and its filters may have the record's number by chance.
    const std::size_t end = std::min(first_use(slot, before), is_search(before) ? *visit_.write : before);
    for (std::size_t at = visit_.login ? *visit_.login + 1 : 0; at < end; ++at) {
      const bool is_list = only_reads(exchange(at));
      if (is_list && (visit_.mark.empty() || at < *visit_.write)) continue;
      const WantedValue wanted{slot.name, slot.value, is_list ? visit_.mark : ""};
      if (!is_list && contains(parts_between(exchange(at).url, "/?&="), slot.value) &&
          std::ranges::none_of(slot.value, is_digit))
        continue;
      if (is_word_of_route(slot.value, exchange(at).response)) continue;
      if (auto expression = expression_for_id(exchange(at).response, wanted)) return Source{at, *std::move(expression)};
    }
    return std::nullopt;
  }

  std::optional<Source> source_of_field(const Slot& slot, std::size_t before) const {
    for (std::size_t at = before; at-- > 0;) {
      if (auto expression = expression_for_field(exchange(at).response, {slot.name, slot.value}))
        return Source{at, *std::move(expression)};
    }
    return std::nullopt;
  }

  // `value` is that of the slot, without a scheme such as "Bearer".
  std::optional<Source> find_source(const Slot& slot, const std::string& value, std::size_t before) {
    if (value.empty() || !visit_.has_responses) return std::nullopt;
    const bool is_token = value.size() >= kShortestToken && names_token(slot.name);
    const bool changes = looks_random(value) || std::ranges::any_of(value, is_digit);
    const bool is_field = (slot.place == Place::kField || slot.place == Place::kPart) &&
                          (names_token(slot.name) || changes) && value != "0" && value != "1";
    const bool may_be_id = slot.place != Place::kHeader && value.size() <= kLongestId && value != "0" &&
                           (slot.is_in_body() ? changes : before > visit_.write || changes);
    if ((!is_token && !is_field && !may_be_id && !looks_random(value)) || ++searches_ > kMostSearches)
      return std::nullopt;
    std::optional<Source> source = is_field ? source_of_field(slot, before) : std::nullopt;
    if (!source && may_be_id && !is_token) source = source_of_id(slot, before);
    if (source || (!is_token && !looks_random(value))) return source;
    source = source_of_token({slot.name, value}, before);
    // The ID of a record that existed before stays the same, unlike its place in a list.
    if (source && !is_token && !exchange(source->at).may_write() && source->expression.starts_with(".body") &&
        !source->expression.contains("capture("))
      source->expression.clear();
    return source;
  }

  std::string new_name(const std::string& wish) {
    std::string stem = plain_word(wish);
    if (stem.empty()) stem = "id";
    return names_.emplace_back(unused_name(stem, NameRule::kSignal, names_));
  }

  std::string keep(const Source& source, const std::string& wish) {
    std::map<std::string, std::string>& kept = add_step(source.at).keep;
    const auto same = std::ranges::find(kept, source.expression, [](const auto& entry) { return entry.second; });
    return same != kept.end() ? same->first : kept.emplace(new_name(wish), source.expression).first->first;
  }

  void make_secret(Slot& slot, const std::string& value) {
    auto [known, is_new] = secrets_.try_emplace(value);
    if (is_new) known->second = new_name(is_password(slot) ? "password" : slot.name.empty() ? "secret" : slot.name);
    result_.secrets[reference_of(known->second)] = value;
    slot.replace(value, known->second);
  }

  // The prefix keeps a recording from naming a variable that has other secrets.
  [[nodiscard]] std::string reference_of(const std::string& secret) const {
    return "env:" + absl::AsciiStrToUpper(fmt::format("ZONEQUAKE_{}_{}", name_, secret));
  }

  // A client keeps the cookies that it gets, so only those from before the recording remain.
  void tie_cookies(Slot& slot) {
    std::vector<std::string_view> cookies = parts_between(slot.value, "; ");
    std::erase_if(cookies, [&](std::string_view cookie) {
      return visit_.login || std::ranges::any_of(visit_.exchanges, [&](const Exchange& each) {
               return std::ranges::contains(each.response.cookies, cookie.substr(0, cookie.find('=')),
                                            &NamedText::name);
             });
    });
    slot.value = fmt::to_string(fmt::join(cookies, "; "));
    if (slot.value.empty()) return;
    make_secret(slot, slot.value);
    doubt("The recording has no login, so all sessions share its cookies, which may expire. Record the login too.");
  }

  bool tie_to_mark(Slot& slot) const {
    if (slot.place == Place::kHeader || visit_.mark.empty()) return false;
    const bool is_typed = slot.value == visit_.mark || contains(visit_.other_texts, slot.value);
    if (is_typed && slot.value.contains("://")) {
      slot = {slot.place, slot.name, slot.value, false, kUnique, slot.value + (slot.value.contains('?') ? "&" : "?")};
      return true;
    }
    // An address keeps its domain, and a file its ending.
    const std::size_t end = slot.place == Place::kFileName ? slot.value.rfind('.')
                            : slot.value.contains(' ')     ? slot.value.npos
                                                           : slot.value.find('@');
    return slot.replace(is_typed ? slot.value.substr(0, std::max<std::size_t>(end, 1)) : visit_.mark, kUnique);
  }

  // The application has made the ID up in the browser, and would take the same one for the same record.
  void tie_to_new_uuid(Slot& slot, std::size_t at) {
    std::size_t earlier = at;
    while (earlier > 0 && !is_once(earlier - 1) && exchange(earlier - 1).may_write()) --earlier;
    if (earlier == 0 || is_once(earlier - 1) || !new_uuid_.value.empty())
      return doubt(fmt::format("The field '{}' has a UUID that no response had. It is sent as recorded.", slot.name));
    new_uuid_ = {keep({earlier - 1, kNewUuid}, "uuid"), slot.value};
    slot.replace(slot.value, new_uuid_.name);
  }

  void tie_slot(Slot& slot, std::size_t at) {
    if (slot.place == Place::kHeader && slot.name == "cookie") return tie_cookies(slot);
    // A form may repeat a password under any name. A short one, such as "admin", also means other things.
    const bool repeats_secret = slot.value.size() >= kShortestRepeatedSecret && secrets_.contains(slot.value);
    if (is_password(slot) || repeats_secret) return make_secret(slot, slot.value);
    if (tie_to_mark(slot) || (!new_uuid_.value.empty() && slot.replace(new_uuid_.value, new_uuid_.name))) return;
    const bool has_scheme = slot.place == Place::kHeader && slot.name.contains("auth");
    const std::string value = slot.value.substr(has_scheme ? slot.value.find(' ') + 1 : 0);
    if (const std::optional<Source> source = find_source(slot, value, at)) {
      const bool is_segment = slot.place == Place::kPath;
      if (!source->expression.empty())
        slot.replace(value, keep(*source, has_scheme ? "token" : is_segment ? "id" : slot.name));
      return;
    }
    // A header that reads like a reference would send a secret of this machine.
    const bool is_secret =
        !value.empty() && slot.place != Place::kPath &&
        (secret_of_setting(slot.name, slot.value) || !find_inline_secrets(slot.value).empty() ||
         (names_token(slot.name) && looks_random(value)) || has_scheme || !secret_reference_in(slot.value).empty());
    if (is_secret && visit_.has_responses)
      doubt(fmt::format("No response had the value of '{}', so it is a secret that stays the same.", slot.name));
    if (is_secret) return make_secret(slot, value);
    if (is_uuid(value) && exchange(at).may_write() && !is_once(at) && slot.is_in_body()) tie_to_new_uuid(slot, at);
  }

  void tie(RequestDraft& request, std::size_t at) {
    for (Slot& slot : request.slots) {
      if (slot.placeholder.empty()) tie_slot(slot, at);
      if (slot.place == Place::kFileName)
        doubt("A recording lacks the content of an upload, so a short text stands in. Set its `file` if that matters.");
    }
    std::erase_if(request.slots, [](const Slot& slot) { return slot.place == Place::kHeader && slot.value.empty(); });
  }

  // The sessions that read writes back run only the steps with `once`.
  std::string keys_of_read(RequestDraft& request, std::size_t at) {
    if (!exchange(at).may_write())
      std::erase_if(request.slots,
                    [](const Slot& slot) { return slot.place == Place::kHeader && slot.name.contains("srf"); });
    tie(request, at);
    for (const auto& [source, step] : steps_) {
      const auto is_from_it = [&](const Slot& slot) {
        return slot.place == Place::kHeader && step.keep.contains(slot.placeholder);
      };
      if (source < *visit_.write && std::ranges::any_of(request.slots, is_from_it))
        last_once_ = std::max<std::optional<std::size_t>>(last_once_, source);
    }
    return request.toml(visit_.base);
  }

  // Returns the last step from which a read takes the name of its record, if it asks for one that the journey has made.
  std::optional<std::size_t> step_that_names(const RequestDraft& read, std::size_t at) {
    std::optional<std::size_t> step;
    for (const Slot& slot : read.slots) {
      if (slot.place == Place::kHeader || slot.value.empty() || ++searches_ > kMostSearches) continue;
      if (slot.value == new_uuid_.value || contains(visit_.other_texts, slot.value))
        step = std::max(step, visit_.write);
      if (const auto source = source_of_id(slot, at))
        step = std::max<std::optional<std::size_t>>({step, source->at, visit_.write});
    }
    return step;
  }

  // A list is no read-back: it shows only its first page, so older writes would seem lost.
  void choose_read_back() {
    const std::size_t write = *visit_.write;
    tie(steps_.at(write).request, write);
    untied_.erase(write);
    std::vector<std::size_t> reads;
    for (std::size_t at = write + 1; at < visit_.exchanges.size() && reads.size() < kMostReadsTried; ++at) {
      if (only_reads(exchange(at)) && shows_mark(at)) reads.push_back(at);
    }
    if (read_by_search(reads) || read_by_entry() || read_by_id(reads) || read_by_link(reads) || read_by_revision() ||
        read_by_guess())
      return;
    doubt(
        "No request reads just the record that was written, or only by way of a list, so lost writes are NOT noticed. "
        "Record again, and search for the text that you have typed.");
  }

  // Only a search can find a write twice, or one whose response was lost.
  bool read_by_search(const std::vector<std::size_t>& reads) {
    for (const std::size_t at : reads) {
      RequestDraft request(exchange(at));
      // Such a page is that of the record.
      const bool is_in_path = std::ranges::any_of(request.slots, [&](const Slot& slot) {
        return slot.place == Place::kPath && slot.value.contains(visit_.mark);
      });
      if (!is_in_path && !is_search(at)) continue;
      const Response& response = exchange(at).response;
      std::optional<std::string> count = expression_for_count(response, visit_.mark);
      if (!count && !is_in_path && response.type.contains("html"))
        count = expression_for_results(response, visit_.mark);
      if (!count && !is_in_path) continue;
      read_back_ = {*visit_.write, keys_of_read(request, at)};
      read_back_->keys += count ? fmt::format("found = {}\n", jq_string(*count)) : "contains = \"{unique}\"\n";
      finds_copies_ = count.has_value();
      return true;
    }
    return false;
  }

  bool read_by_id(const std::vector<std::size_t>& reads) {
    for (const std::size_t at : reads) {
      RequestDraft request(exchange(at));
      const std::optional<std::size_t> step = step_that_names(request, at);
      if (!step) continue;
      read_back_ = {*step, keys_of_read(request, at) + "contains = \"{unique}\"\n"};
      return true;
    }
    return false;
  }

  // A request that the user has not made needs the credentials of the write.
  void read_unrecorded(std::size_t step, RequestDraft& request) {
    for (const Slot& slot : steps_.at(*visit_.write).request.slots) {
      if (slot.place == Place::kHeader &&
          (slot.name.contains("auth") || slot.name == "accept" || slot.name == "cookie"))
        request.slots.push_back(slot);
    }
    read_back_ = {step, keys_of_read(request, 0) + "contains = \"{unique}\"\n"};
  }

  void read_kept_link(const Source& link) {
    const Exchange opened{.url = visit_.base + "/LINK"};
    RequestDraft request(opened);
    request.slots.front().replace("LINK", keep(link, "link"));
    read_unrecorded(link.at, request);
  }

  bool read_by_entry() {
    const std::size_t write = *visit_.write;
    const std::optional<LinkOfEntry> link = link_of_entry(exchange(write).response, visit_.base, visit_.mark);
    if (!link || write_has_fixed_id("id", link->id)) return false;
    // An entry that was there before is one that each journey overwrites.
    const std::string anchor = fmt::format("id=\"{}\"", exchange(write).response.fragment);
    const auto had_entry = [&](const Exchange& earlier) { return times_shown(earlier.response, anchor) > 0; };
    if (std::ranges::any_of(visit_.exchanges | std::views::take(write), had_entry)) return false;
    const Exchange opened{.url = visit_.base + link->target};
    RequestDraft request(opened);
    for (Slot& slot : request.slots) {
      if (slot.value == link->id) slot.replace(link->id, keep({write, link->expression}, "id"));
    }
    read_unrecorded(write, request);
    doubt("The URL of `read_back` is a link beside the text that you did not open. Check that it only reads.");
    return true;
  }

  bool read_by_link(std::vector<std::size_t> reads) {
    reads.insert(reads.begin(), *visit_.write);
    const auto earlier = visit_.exchanges | std::views::take(*visit_.write);
    for (const std::size_t at : reads) {
      const std::optional<LinkAroundMark> link = link_around_mark(exchange(at).response, visit_.base, visit_.mark);
      // A place in a page, or a page that existed before, is shared with other writes.
      if (!link || link->target.contains('#') ||
          std::ranges::contains(earlier, visit_.base + link->target, &Exchange::url))
        continue;
      read_kept_link({at, link->expression});
      doubt("The write is found by its link in a list. That fails if new records are not on the list's first page.");
      return true;
    }
    return false;
  }

  bool read_by_revision() {
    const std::size_t write = *visit_.write;
    const std::optional<std::string> link = expression_for_revision(exchange(write).response, visit_.base, visit_.mark);
    if (!link) return false;
    read_kept_link({write, *link});
    doubt("The write is found in a revision of its page, so it also counts as kept if a later revision lacks it.");
    return true;
  }

  // The check of the writes proves itself before any fault, so a wrong guess cannot give a verdict.
  bool read_by_guess() {
    const std::size_t write = *visit_.write;
    const std::vector<Slot>& written = steps_.at(write).request.slots;
    const std::string url = exchange(write).url.substr(0, exchange(write).url.find('?'));
    const auto is_name = [](const Slot& slot) { return slot.place == Place::kPath && slot.placeholder == kUnique; };
    Exchange guessed{.url = exchange(write).url};
    std::optional<std::string> expression;
    if (std::ranges::none_of(written, is_name)) {
      const std::optional<std::string> id = id_of_record(exchange(write).response);
      if (id && !write_has_fixed_id("id", *id)) expression = expression_for_id(exchange(write).response, {"id", *id});
      if (!expression) return false;
      guessed.url = url.substr(0, url.find_last_not_of('/') + 1) + (url.ends_with('/') ? "/ID/" : "/ID");
    }
    RequestDraft request(guessed);
    for (Slot& slot : request.slots) {
      const auto position = static_cast<std::size_t>(&slot - request.slots.data());
      if (expression && slot.value == "ID")
        slot.replace("ID", keep({write, *expression}, "id"));
      else if (position < written.size() && written[position].place == slot.place)
        slot = written[position];
    }
    read_unrecorded(write, request);
    doubt(
        "No request reads just the record that was written. The URL of `read_back` is a guess, which `zonequake try` "
        "checks.");
    return true;
  }

  // A redirect or the form of the JSON tells a success from an error, but a page may show either.
  void choose_confirmation() {
    const Response& response = exchange(*visit_.write).response;
    if (!response.url.empty() || !response.type.contains("html")) return;
    std::vector<std::string> typed(std::from_range, secrets_ | std::views::keys);
    typed.append_range(visit_.other_texts);
    typed.push_back(visit_.mark);
    confirmation_ = confirmation_of(visit_.exchanges, *visit_.write, typed);
    if (!confirmation_)
      doubt(
          "The write counts as acknowledged whatever its page says. If an error has the status 200 too, set the "
          "write's `contains` to words that only a success shows.");
  }

  void add_general_doubts() {
    if (!visit_.has_responses) {
      if (visit_.write)
        doubt("A curl command has no response, so each journey sends the same values, and no write is read back.");
    } else if (!visit_.write) {
      doubt("The recording has no write, so the journey is its last request.");
    } else if (visit_.mark.empty()) {
      doubt(
          "No text that was typed is recognised in a response, so the last write is sent as recorded, and is not read "
          "back. Record again, type several words, and search for them.");
    }
    if (read_back_ && !finds_copies_)
      doubt(
          "The read-back finds a lost write, but not a doubled one. For that, it must count the records with "
          "{unique}.");
    if (visit_.has_failed_login && !visit_.login)
      doubt("The request with a password failed or got no response, so the steps do NOT log in. Record again.");
    if (!visit_.other_sites.empty())
      doubt(fmt::format("The requests to {} were left out.", join_and(visit_.other_sites, 3)));
    if (searches_ > kMostSearches) doubt("The requests have too many values to follow. The rest is sent as recorded.");
    const auto has_credentials = [](const Exchange& each) {
      return !value_named(each.headers, "cookie").empty() || !value_named(each.headers, "authorization").empty();
    };
    if (visit_.login && std::ranges::none_of(visit_.exchanges, has_credentials))
      doubt(
          "The recording has no cookie and no Authorization header. If the steps are refused, save it with sensitive "
          "data.");
  }

  static std::string jq_string(const std::string& expression) {
    return expression.contains('\'') ? toml_string(expression) : fmt::format("'{}'", expression);
  }

  [[nodiscard]] std::string text_of_step(std::size_t at, const Step& step, std::vector<std::string>& names) const {
    const std::string wish = at == visit_.login   ? "login"
                             : at == visit_.write ? "write"
                                                  : word_of_path(exchange(at).url);
    const bool is_taken = (wish == "login" && at != visit_.login) || (wish == "write" && at != visit_.write);
    names.push_back(unused_name(is_taken ? wish + "_page" : wish, NameRule::kSignal, names));
    std::string text = fmt::format("\n[[service.step]]\nname = \"{}\"\n{}{}", names.back(),
                                   is_once(at) ? "once = true\n" : "", step.request.toml(visit_.base));
    if (confirmation_ && at == visit_.write)
      text += fmt::format("contains = {}  # an error page may have the status 200 too\n", toml_string(*confirmation_));
    for (const auto& [name, expression] : step.keep) text += fmt::format("keep.{} = {}\n", name, jq_string(expression));
    if (read_back_ && read_back_->step == at) text += "\n[service.step.read_back]\n" + read_back_->keys;
    return text;
  }

  [[nodiscard]] std::string text() const {
    std::string text = as_comment(
        "Made from a recording. `zonequake try` runs these steps once, and `zonequake help steps` explains them.");
    for (const std::string& open : result_.doubts) text += "#\n" + as_comment("CHECK: " + open);
    text +=
        fmt::format("\n[[service]]\nname = \"{}\"\nbase = {}  # --base replaces it\n", name_, toml_string(visit_.base));
    if (std::ranges::any_of(visit_.exchanges, &Exchange::is_unverified)) text += "tls_verify = false\n";
    if (visit_.has_responses) text += "timeout = \"3s\"  # of each step\nrate = 5  # journeys a second\n";
    if (visit_.login) {
      text += "new_sessions = \"10%\"  # a login takes much CPU\n";
      text += "new_login = true  # all sessions share one account, so a login may end an older one\n";
    }
    for (const std::string& name : secrets_ | std::views::values)
      text += fmt::format("secrets.{} = \"{}\"\n", name, reference_of(name));
    std::vector<std::string> names;
    for (const auto& [at, step] : steps_) text += text_of_step(at, step, names);
    return text;
  }

  const Visit visit_;
  const std::string name_;
  std::map<std::size_t, Step> steps_;  // by the position of their exchanges
  std::set<std::size_t> untied_;
  std::optional<std::size_t> last_once_;
  std::optional<ReadBack> read_back_;
  std::optional<std::string> confirmation_;
  bool finds_copies_ = false;
  NamedText new_uuid_;                          // the name of its placeholder, and its recorded value
  std::map<std::string, std::string> secrets_;  // their names by their values
  std::vector<std::string> names_{kUnique, "base", "ip", "name"};
  std::size_t searches_ = 0;
  ImportedSteps result_;
};

}  // namespace
}  // namespace zq::recording

namespace zq {

Result<ImportedSteps> steps_of_recording(std::vector<recording::Exchange> recorded, const std::string& name) {
  ZQ_TRY(recording::Visit visit, recording::Visit::of(std::move(recorded)));
  return recording::JourneyWriter(std::move(visit), name).write();
}

}  // namespace zq
