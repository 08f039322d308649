#include "controller/gameday/calendar.h"

#include <libical/ical.h>
#include <strings.h>

#include <algorithm>
#include <map>
#include <memory>
#include <set>

#include "agent/os/unique_fd.h"
#include "agent/toml/toml_document.h"

namespace zq {
namespace {

using std::chrono::sys_seconds;

constexpr std::size_t kMostRepetitions = 200'000;  // limit for all events of a file together
// libical drops a property that it cannot parse. That is harmless for these properties, which do not affect times.
constexpr const char* kDescriptive[] = {"SUMMARY", "DESCRIPTION",   "LOCATION", "COMMENT",  "CATEGORIES", "URL",
                                        "ATTACH",  "ORGANIZER",     "ATTENDEE", "CONTACT",  "GEO",        "PRIORITY",
                                        "CLASS",   "CREATED",       "DTSTAMP",  "SEQUENCE", "TZNAME",     "RESOURCES",
                                        "PRODID",  "LAST-MODIFIED", "X"};

std::string text_or_empty(const char* text) { return text == nullptr ? "" : text; }

// Returns a copy of the component's properties: libical has one iterator per component, which its own functions move.
std::vector<icalproperty*> properties_of(icalcomponent* component, icalproperty_kind kind) {
  std::vector<icalproperty*> all;
  for (icalproperty* property = icalcomponent_get_first_property(component, kind); property != nullptr;
       property = icalcomponent_get_next_property(component, kind)) {
    all.push_back(property);
  }
  return all;
}

std::vector<icalcomponent*> parts_of(icalcomponent* component, icalcomponent_kind kind = ICAL_ANY_COMPONENT) {
  std::vector<icalcomponent*> all;
  for (icalcomponent* child = icalcomponent_get_first_component(component, kind); child != nullptr;
       child = icalcomponent_get_next_component(component, kind)) {
    all.push_back(child);
  }
  return all;
}

// Returns how error messages refer to an event: by its title, else by its UID.
std::string name_of_event(icalcomponent* event) {
  const std::string title = text_or_empty(icalcomponent_get_summary(event));
  if (!title.empty()) return fmt::format("event '{}'", title);
  const std::string id = text_or_empty(icalcomponent_get_uid(event));
  return id.empty() ? "an event without SUMMARY and UID" : "the event with UID " + id;
}

class CalendarReader {
 public:
  CalendarReader(const LocalClock& clock, sys_seconds from, sys_seconds to)
      : default_clock_(clock), from_(from), to_(to) {}

  Status read(icalcomponent* calendar) {
    ZQ_RETURN_IF_ERROR(read_frame(calendar));
    const auto each_event = [&](const auto& work) -> Status {
      for (icalcomponent* const event : parts_of(calendar, ICAL_VEVENT_COMPONENT)) {
        if (Status done = work(event); !done) {
          return std::unexpected(std::move(done).error().with_context(name_of_event(event)));
        }
      }
      return {};
    };
    ZQ_RETURN_IF_ERROR(each_event([&](icalcomponent* event) { return note_moved(event); }));
    return each_event([&](icalcomponent* event) { return add(event); });
  }

  std::vector<CalendarEvent> take() {
    std::ranges::sort(events_, {}, &CalendarEvent::begin);
    std::vector<CalendarEvent> apart;
    for (CalendarEvent& event : events_) {
      if (!apart.empty() && event.begin < apart.back().end) {
        apart.back().end = std::max(apart.back().end, event.end);
      } else {
        apart.push_back(std::move(event));
      }
    }
    return apart;
  }

 private:
  // Reads the calendar's own properties, and refuses components that are not events or time zones.
  Status read_frame(icalcomponent* calendar) {
    ZQ_RETURN_IF_ERROR(check(calendar));
    clock_ = default_clock_;
    for (icalproperty* const property : properties_of(calendar, ICAL_ANY_PROPERTY)) {
      const std::string name = text_or_empty(icalproperty_get_property_name(property));
      const std::string value = text_or_empty(icalproperty_get_value_as_string(property));
      if (::strcasecmp(name.c_str(), "X-WR-TIMEZONE") == 0 || name == "TZID") {
        ZQ_TRY(clock_, LocalClock::find(value));
      } else if (name == "CALSCALE" && ::strcasecmp(value.c_str(), "GREGORIAN") != 0) {
        return fail(ErrorCode::kInput, "CALSCALE {} is not supported; use GREGORIAN", value);
      }
    }
    for (icalcomponent* const part : parts_of(calendar)) {
      const icalcomponent_kind kind = icalcomponent_isa(part);
      if (kind == ICAL_VEVENT_COMPONENT) continue;
      if (kind != ICAL_VTIMEZONE_COMPONENT) {
        return fail(ErrorCode::kInput, "the calendar contains a {}, which is not supported; export events only",
                    text_or_empty(icalcomponent_kind_to_string(kind)));
      }
      for (icalcomponent* const period : parts_of(part)) {
        if (Status known = check(period); !known)
          return std::unexpected(std::move(known).error().with_context("a VTIMEZONE"));
      }
    }
    return {};
  }

  // Notes an occurrence of a recurring event that a separate event (with RECURRENCE-ID) replaces.
  Status note_moved(icalcomponent* event) {
    icalproperty* const replaced = icalcomponent_get_first_property(event, ICAL_RECURRENCEID_PROPERTY);
    if (replaced == nullptr) return {};
    if (icalproperty_get_first_parameter(replaced, ICAL_RANGE_PARAMETER) != nullptr) {
      return fail(ErrorCode::kInput,
                  "RANGE=THISANDFUTURE is not supported; make the later occurrences a separate event");
    }
    ZQ_TRY(const icaltimetype time, time_of(replaced, event));
    moved_[text_or_empty(icalcomponent_get_uid(event))].insert(instant(time));
    return {};
  }

  Status add(icalcomponent* event) {
    ZQ_RETURN_IF_ERROR(check(event));
    if (icalcomponent_get_status(event) == ICAL_STATUS_CANCELLED) return {};
    icalproperty* const starts = icalcomponent_get_first_property(event, ICAL_DTSTART_PROPERTY);
    if (starts == nullptr) return fail(ErrorCode::kInput, "it has no DTSTART");
    ZQ_TRY(const icaltimetype start, time_of(starts, event));
    if (icalproperty* const ends = icalcomponent_get_first_property(event, ICAL_DTEND_PROPERTY)) {
      ZQ_RETURN_IF_ERROR(time_of(ends, event));
    }
    const icaltimetype end = icalcomponent_get_dtend(event);
    if (icaltime_is_null_time(end) != 0) return fail(ErrorCode::kInput, "it has both DTEND and DURATION");
    const std::string title = text_or_empty(icalcomponent_get_summary(event));
    // An all-day event's length is counted in calendar days, since not every day has 24 hours.
    const std::chrono::days days =
        std::max(std::chrono::floor<std::chrono::days>(shown(end) - shown(start)), std::chrono::days(1));
    const std::chrono::seconds length = length_of(event, start, end);
    if (length < std::chrono::seconds(0)) return fail(ErrorCode::kInput, "the event ends before it begins");
    const bool replaces = icalcomponent_get_first_property(event, ICAL_RECURRENCEID_PROPERTY) != nullptr;
    const auto& moved = moved_[text_or_empty(icalcomponent_get_uid(event))];

    ZQ_TRY(const std::vector<icaltimetype> repetitions, repetitions_of(event, start));
    for (const icaltimetype& time : repetitions) {
      const sys_seconds begin = instant(time);
      if (!replaces && moved.contains(begin)) continue;
      const sys_seconds over = time.is_date != 0 ? clock_.when(shown(time) + days).front() : begin + length;
      // Reject a recent or future event of zero length: it may mark the start of a release that is still in progress.
      if (over == begin && begin > from_ - std::chrono::days(1) && begin < to_)
        return fail(ErrorCode::kInput, "the event has zero length; set a later DTEND or DURATION");
      if (over > begin && over > from_ && begin < to_) events_.push_back({begin, over, title});
    }
    return {};
  }

  // Returns the event's length. The hours of a DURATION are exact, but its days are calendar days.
  [[nodiscard]] std::chrono::seconds length_of(icalcomponent* event, const icaltimetype& start,
                                               const icaltimetype& end) const {
    if (icalproperty* const lasts = icalcomponent_get_first_property(event, ICAL_DURATION_PROPERTY)) {
      const icaldurationtype duration = icalproperty_get_duration(lasts);
      if (duration.days == 0 && duration.weeks == 0) return std::chrono::seconds(icaldurationtype_as_int(duration));
    }
    return instant(end) - instant(start);
  }

  // Fails for a duplicate or unparsable property. libical replaces the latter with an X-LIC-ERROR property.
  static Status check(icalcomponent* component) {
    for (icalproperty* const wrong : properties_of(component, ICAL_XLICERROR_PROPERTY)) {
      const std::string what = text_or_empty(icalproperty_get_xlicerror(wrong));
      const auto is_about = [&](const char* name) {
        return what.find(fmt::format(" {} property", name)) != std::string::npos;
      };
      if (std::ranges::none_of(kDescriptive, is_about))
        return fail(ErrorCode::kInput, "cannot parse a property: {}", what);
    }
    for (const icalproperty_kind kind :
         {ICAL_DTSTART_PROPERTY, ICAL_DTEND_PROPERTY, ICAL_DURATION_PROPERTY, ICAL_STATUS_PROPERTY}) {
      if (icalcomponent_count_properties(component, kind) > 1)
        return fail(ErrorCode::kInput, "the event has more than one {}", icalproperty_kind_to_string(kind));
    }
    return {};
  }

  // Returns the start and all recurrences, possibly with duplicates.
  Result<std::vector<icaltimetype>> repetitions_of(icalcomponent* event, icaltimetype start) {
    std::vector<icaltimetype> times;
    const auto add_unless_excluded = [&](icaltimetype time) {
      if (icalproperty_recurrence_is_excluded(event, &start, &time) == 0) times.push_back(time);
    };
    add_unless_excluded(start);
    for (icalproperty* const rule : properties_of(event, ICAL_RRULE_PROPERTY)) {
      const std::unique_ptr<icalrecur_iterator, FreedBy<icalrecur_iterator_free>> next(
          icalrecur_iterator_new(icalproperty_get_rrule(rule), start));
      if (!next) return fail(ErrorCode::kInput, "cannot parse its RRULE");
      icaltimetype time = icalrecur_iterator_next(next.get());
      if (icaltime_is_null_time(time) != 0) return fail(ErrorCode::kInput, "its RRULE has no occurrence");
      for (; icaltime_is_null_time(time) == 0 && instant(time) < to_; time = icalrecur_iterator_next(next.get())) {
        if (++repetitions_ > kMostRepetitions)
          return fail(ErrorCode::kInput, "the event repeats too often to be used as an allowed or blocked time window");
        add_unless_excluded(time);
      }
    }
    for (icalproperty* const more : properties_of(event, ICAL_RDATE_PROPERTY)) {
      ZQ_TRY(const icaltimetype time, time_of(more, event));
      if (icaltime_is_null_time(time) != 0)
        return fail(ErrorCode::kInput, "the event's RDATE is a period, which is not supported");
      if (time.is_date != 0 && start.is_date == 0)
        return fail(ErrorCode::kInput, "its RDATE has no time of day, but its DTSTART has");
      add_unless_excluded(time);
    }
    return times;
  }

  // Returns the property's time. libical itself accepts 30 February and silently ignores an unknown time zone.
  static Result<icaltimetype> time_of(icalproperty* property, icalcomponent* event) {
    const icaltimetype time = icalproperty_get_datetime_with_component(property, event);
    icalparameter* const zone = icalproperty_get_first_parameter(property, ICAL_TZID_PARAMETER);
    if (zone != nullptr && time.zone == nullptr && time.is_date == 0) {
      return fail(ErrorCode::kInput, "there is no time zone '{}'", text_or_empty(icalparameter_get_tzid(zone)));
    }
    constexpr int kLastSecond = 60;  // leap second
    const bool is_time = date_of(time).ok() && time.hour < 24 && time.minute < 60 && time.second <= kLastSecond;
    if (icaltime_is_null_time(time) == 0 && !is_time) {
      return fail(ErrorCode::kInput, "there is no such time as {}",
                  text_or_empty(icalproperty_get_value_as_string(property)));
    }
    return time;
  }

  static std::chrono::year_month_day date_of(const icaltimetype& time) {
    return {std::chrono::year(time.year), std::chrono::month(static_cast<unsigned>(time.month)),
            std::chrono::day(static_cast<unsigned>(time.day))};
  }
  static std::chrono::local_seconds shown(const icaltimetype& time) {
    return std::chrono::local_days(date_of(time)) + std::chrono::hours(time.hour) + std::chrono::minutes(time.minute) +
           std::chrono::seconds(time.second);
  }

  // Converts to UTC as RFC 5545, 3.3.5 requires and libical does not: a repeated local time means its first occurrence,
  // and a skipped one uses the offset from before the change.
  [[nodiscard]] sys_seconds instant(const icaltimetype& time) const {
    if (time.zone == nullptr) return clock_.when(shown(time)).front();
    auto* const zone = const_cast<icaltimezone*>(time.zone);  // libical does not modify the zone
    const auto offset_near = [&](int days_after) {
      icaltimetype near = time;
      icaltime_adjust(&near, days_after, 0, 0, 0);
      return std::chrono::seconds(icaltimezone_get_utc_offset(zone, &near, nullptr));
    };
    const auto offset_at = [&](sys_seconds at) {
      icaltimetype utc =
          icaltime_from_timet_with_zone(at.time_since_epoch().count(), 0, icaltimezone_get_utc_timezone());
      return std::chrono::seconds(icaltimezone_get_utc_offset_of_utc_time(zone, &utc, nullptr));
    };
    const std::chrono::seconds before = offset_near(-1), after = offset_near(1);
    const sys_seconds first((shown(time) - before).time_since_epoch()),
        second((shown(time) - after).time_since_epoch());
    return offset_at(first) == before || offset_at(second) != after ? first : second;
  }

  const LocalClock& default_clock_;
  LocalClock clock_;  // of the calendar that is being read
  const sys_seconds from_, to_;
  std::size_t repetitions_ = 0;
  std::map<std::string, std::set<sys_seconds>> moved_;  // replaced occurrences, by event UID
  std::vector<CalendarEvent> events_;
};

}  // namespace

Result<std::vector<CalendarEvent>> read_calendar(const std::string& path, const LocalClock& clock, sys_seconds from,
                                                 sys_seconds to) {
  constexpr std::size_t kMostMib = 64;  // a company's export of ten years
  ZQ_TRY(const std::string text, read_text_file(path, kMostMib));
  icalerror_set_errors_are_fatal(0);
  const std::unique_ptr<icalcomponent, FreedBy<icalcomponent_free>> root(icalparser_parse_string(text.c_str()));
  if (!root) return fail(ErrorCode::kInput, "{} is not an iCalendar file, or is truncated", path);
  CalendarReader reader(clock, from, to);
  // libical wraps several calendars of one file in a synthetic root component.
  std::vector<icalcomponent*> calendars = parts_of(root.get(), ICAL_VCALENDAR_COMPONENT);
  if (icalcomponent_isa(root.get()) == ICAL_VCALENDAR_COMPONENT) {
    calendars.push_back(root.get());
  } else if (!calendars.empty() && calendars.size() < parts_of(root.get()).size()) {
    return fail(ErrorCode::kInput, "{} has components outside of its VCALENDAR", path);
  }
  if (calendars.empty()) return fail(ErrorCode::kInput, "{} contains no calendar", path);
  for (icalcomponent* const calendar : calendars) {
    if (Status read = reader.read(calendar); !read) return std::unexpected(std::move(read).error().with_context(path));
  }
  return reader.take();
}

}  // namespace zq
