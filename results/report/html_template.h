// The web pages, which are built from results/report/web.
#pragma once

#include <string_view>

namespace zq {

extern const std::string_view kReportHtml, kSiteHtml;

}  // namespace zq
