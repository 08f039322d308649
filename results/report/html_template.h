// The web pages, which are built from results/report/web.
#pragma once

#include <string>
#include <string_view>

namespace zq {

extern const std::string_view kReportHtml, kSiteHtml, kHistoryHtml;

// Returns the page with the first `placeholder`, which must exist, replaced by `markup`.
[[nodiscard]] std::string fill_page(std::string_view page, std::string_view placeholder, std::string_view markup);

}  // namespace zq
