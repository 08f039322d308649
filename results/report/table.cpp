#include "results/report/table.h"

#include <fmt/format.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <numeric>

#include "agent/base/text.h"

namespace zq {

namespace {

constexpr std::size_t kIndent = 2;
constexpr std::size_t kGap = 2;
constexpr std::size_t kNarrowest = 8;      // minimum width of a wrapped column
constexpr std::size_t kLongestName = 40;   // words up to this length stay whole, for copying
constexpr std::size_t kLongestRule = 80;   // longest line under a column title
constexpr std::size_t kUnknownWidth = 80;  // for a terminal that reports no usable width

// Returns the size in bytes of the first `count` code points.
std::size_t bytes_of(std::string_view text, std::size_t count) {
  std::size_t at = 0;
  for (; count > 0 && at < text.size(); --count) {
    ++at;
    while (at < text.size() && continues_code_point(text[at])) ++at;
  }
  return at;
}

std::string_view escape_of(Style style) {
  // In the order of Style: plain, green, bold red, yellow, faint, bold.
  static constexpr std::string_view kEscapes[] = {"", "\x1b[32m", "\x1b[1;31m", "\x1b[33m", "\x1b[2m", "\x1b[1m"};
  return kEscapes[static_cast<std::size_t>(style)];
}

std::size_t longest_word(std::string_view text) {
  std::size_t longest = 0;
  for (const std::string_view line : lines_of(text)) {
    for (const std::string_view word : split(line, ' ')) longest = std::max(longest, length(word));
  }
  return longest;
}

// Returns the byte offset at which to break a word that is longer than a line.
std::size_t break_inside(std::string_view word, std::size_t width) {
  const std::size_t most = bytes_of(word, width);
  const std::size_t sign = word.substr(0, most).find_last_of(",;/&}");
  return sign == std::string_view::npos || sign < most / 2 ? most : sign + 1;
}

// Returns where the first word ends. A number and its unit of time are one, if they fit into a line.
std::size_t end_of_word(std::string_view text, std::size_t width) {
  const std::size_t blank = text.find(' ');
  if (blank == 0 || blank == text.npos || !is_digit(text[blank - 1])) return blank;
  const std::size_t next = text.find(' ', blank + 1);
  const std::string_view word = text.substr(0, next).substr(blank + 1),
                         unit = word.substr(0, word.find_first_of(".,;:)"));
  return (unit == "s" || unit == "ms" || unit == "min") && length(text.substr(0, next)) <= width ? next : blank;
}

void wrap_line(std::string_view text, std::size_t width, std::vector<std::string>& lines) {
  std::string line;
  std::size_t used = 0;
  while (!text.empty()) {
    const std::size_t blank = end_of_word(text, width);
    std::string_view word = text.substr(0, blank);
    text.remove_prefix(blank == std::string_view::npos ? text.size() : blank + 1);
    if (!line.empty() && used + 1 + length(word) > width) {
      lines.push_back(std::move(line));
      line.clear();
      used = 0;
    }
    if (!line.empty()) {
      line += ' ';
      ++used;
    }
    while (length(word) > width) {
      const std::size_t cut = break_inside(word, width);
      lines.emplace_back(word.substr(0, cut));
      word.remove_prefix(cut);
    }
    line += word;
    used += length(word);
  }
  lines.push_back(std::move(line));
}

}  // namespace

std::string styled(std::string_view text, Style style, bool color) {
  const std::string_view escape = escape_of(style);
  if (!color || escape.empty() || text.empty()) return std::string(text);
  return fmt::format("{}{}\x1b[0m", escape, text);
}

std::size_t length(std::string_view text) {
  return static_cast<std::size_t>(
      std::count_if(text.begin(), text.end(), [](char c) { return !continues_code_point(c); }));
}

std::size_t terminal_width(int fd) {
  if (const char* columns = std::getenv("COLUMNS")) {
    const unsigned long width = std::strtoul(columns, nullptr, 10);
    if (width >= 40 && width <= 1000) return width;
  }
  // Output that is piped to a pager ends up on the same terminal as stderr.
  struct stat status{};
  const bool piped = fstat(fd, &status) == 0 && S_ISFIFO(status.st_mode);
  winsize size{};
  if (ioctl(piped ? STDERR_FILENO : fd, TIOCGWINSZ, &size) != 0) return kWholeLines;
  return size.ws_col >= 40 ? size.ws_col : kUnknownWidth;
}

bool wants_color(int fd) {
  const char* no_color = std::getenv("NO_COLOR");
  const char* terminal = std::getenv("TERM");
  return isatty(fd) == 1 && (no_color == nullptr || *no_color == '\0') &&
         (terminal == nullptr || std::string_view(terminal) != "dumb");
}

std::vector<std::string> wrap(std::string_view text, std::size_t width) {
  width = std::max<std::size_t>(width, 1);
  std::vector<std::string> lines;
  for (const std::string_view line : split(text, '\n')) wrap_line(line, width, lines);
  return lines;
}

std::string hanging(const std::string& head, std::string_view text, std::size_t width) {
  const std::size_t taken = length(head);
  std::string result;
  for (const std::string& line : wrap(text, width - std::min(width, taken))) {
    result += (result.empty() ? head : std::string(taken, ' ')) + line + "\n";
  }
  return result;
}

std::string indented_code(std::string_view code, std::string_view indent) {
  std::string text;
  for (const std::string_view line : lines_of(code)) {
    text += fmt::format("{}{}\n", indent, line);
  }
  return text;
}

std::string fold(std::string_view lines, std::size_t width) {
  std::string result;
  for (const std::string_view line : lines_of(lines)) {
    // Two or more spaces separate columns, but only in the left half of the line.
    const std::size_t begin = line.find_first_not_of(' ');
    const std::size_t gap = line.substr(0, width / 2).rfind("  ");
    if (length(line) <= width || begin == std::string_view::npos) {
      result += fmt::format("{}\n", line);
    } else if (gap != std::string_view::npos && gap > begin) {
      result += hanging(std::string(line.substr(0, gap + 2)), line.substr(gap + 2), width);
    } else {
      // Indent continuation lines past a leading mark of up to two characters, such as "- ".
      const std::size_t text = std::min(line.find_first_not_of(' ', begin + 2), line.size());
      result += hanging(std::string(line.substr(0, text)), line.substr(text), width);
    }
  }
  return result;
}

std::optional<std::vector<std::size_t>> Table::widths(std::size_t width) const {
  const std::vector<Cell>& columns = rows_.front();
  std::vector<std::size_t> result, whole_words, least;
  for (std::size_t column = 0; column < columns.size(); ++column) {
    const std::string& title = columns[column].title;
    const bool fixed = columns[column].align == Align::kRight;
    std::size_t widest = length(title);
    std::size_t word = longest_word(title);
    for (const std::vector<Cell>& row : rows_) {
      const std::string& text = row[column].text;
      widest = std::max(widest, length(text));
      word = std::max(word, fixed ? length(text) : longest_word(text));
    }
    result.push_back(widest);
    whole_words.push_back(fixed ? word : std::min(widest, std::max(kNarrowest, word)));
    least.push_back(fixed ? word : std::min(whole_words.back(), kLongestName));
  }
  const std::size_t around = kIndent + kGap * (columns.size() - 1);
  for (const std::vector<std::size_t>& limits : {whole_words, least}) {
    while (std::accumulate(result.begin(), result.end(), around) > width) {
      std::size_t* widest = nullptr;
      for (std::size_t column = 0; column < columns.size(); ++column) {
        if (result[column] <= limits[column]) continue;
        if (widest == nullptr || result[column] > *widest) widest = &result[column];
      }
      if (widest == nullptr) break;
      --*widest;
    }
  }
  if (std::accumulate(result.begin(), result.end(), around) > width) return std::nullopt;
  return result;
}

std::string Table::paragraphs(std::size_t width, bool color) const {
  std::string text;
  for (const std::vector<Cell>& row : rows_) {
    std::string line(kIndent, ' ');
    std::size_t used = kIndent;
    for (const Cell& cell : row) {
      if (cell.text.empty()) continue;
      const std::size_t wide = length(cell.title) + 1 + length(cell.text);
      if (used > kIndent && used + kGap + 1 + wide > width) {
        text += line + "\n";
        line = std::string(2 * kIndent, ' ');
        used = 2 * kIndent;
      } else if (used > kIndent) {
        line.append(kGap + 1, ' ');
        used += kGap + 1;
      }
      const std::vector<std::string> parts =
          wrap(cell.text, std::max(kNarrowest, width - std::min(width, used + length(cell.title) + 1)));
      line += styled(cell.title, Style::kFaint, color) + " ";
      for (std::size_t i = 0; i < parts.size(); ++i) {
        if (i > 0) line += "\n" + std::string(used + length(cell.title) + 1, ' ');
        line += styled(parts[i], cell.style, color);
      }
      used = parts.size() > 1 ? width : used + wide;
    }
    text += line + "\n";
  }
  return text;
}

std::string Table::render(std::size_t width, bool color) const {
  if (rows_.empty()) return "";
  const auto fitting = widths(width);
  if (!fitting) return paragraphs(width, color);
  const std::vector<std::size_t>& column_widths = *fitting;
  std::string text;
  const auto emit = [&](const std::vector<Cell>& row) {
    std::vector<std::vector<std::string>> lines;  // of each cell
    std::size_t height = 0;
    for (std::size_t column = 0; column < row.size(); ++column) {
      lines.push_back(wrap(row[column].text, column_widths[column]));
      height = std::max(height, lines.back().size());
    }
    for (std::size_t i = 0; i < height; ++i) {
      std::string line(kIndent, ' ');
      for (std::size_t column = 0; column < row.size(); ++column) {
        const std::string content = i < lines[column].size() ? lines[column][i] : "";
        const std::size_t wide = column_widths[column];
        const std::string pad(wide - std::min(length(content), wide), ' ');
        const std::string shown = styled(content, row[column].style, color);
        if (column > 0) line.append(kGap, ' ');
        line += row[column].align == Align::kRight ? pad + shown : shown + pad;
      }
      line.erase(line.find_last_not_of(' ') + 1);
      text += line + '\n';
    }
  };
  std::vector<Cell> titles, rule;
  for (std::size_t column = 0; column < column_widths.size(); ++column) {
    const Cell& first = rows_.front()[column];
    titles.emplace_back("", first.title, Style::kStrong, first.align);
    rule.emplace_back("", std::string(std::min(column_widths[column], kLongestRule), '-'), Style::kFaint);
  }
  emit(titles);
  emit(rule);
  for (const std::vector<Cell>& row : rows_) emit(row);
  return text;
}

}  // namespace zq
