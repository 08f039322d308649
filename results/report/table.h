// Formats tables, wrapped text and colours for a terminal.
#pragma once

#include <concepts>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace zq {

enum class Style { kPlain, kGood, kBad, kWarning, kFaint, kStrong };

// Returns the text with the style's escape codes, or unchanged if `color` is false.
[[nodiscard]] std::string styled(std::string_view text, Style style, bool color);

// The width for output to a file or a CI log. Nothing is wrapped, so that messages can be searched.
inline constexpr std::size_t kWholeLines = 1'000'000;
// Returns $COLUMNS, else the width of the terminal that `fd` writes to (also through a pipe), else kWholeLines.
[[nodiscard]] std::size_t terminal_width(int fd = 1);
// Returns whether `fd` is a terminal that supports colour and NO_COLOR is not set.
[[nodiscard]] bool wants_color(int fd);

// Returns the number of code points, which is used as the display width.
[[nodiscard]] std::size_t length(std::string_view text);
// Wraps text at spaces to `width` code points and returns at least one line. A word that is longer than a line is
// broken, preferably after punctuation in the line's second half.
[[nodiscard]] std::vector<std::string> wrap(std::string_view text, std::size_t width);
// Wraps `text` after `head` with a hanging indent. Each line ends with a newline.
[[nodiscard]] std::string hanging(const std::string& head, std::string_view text, std::size_t width);
// Returns the lines after `indent`, each with a newline. They are not wrapped, so that they can be pasted.
[[nodiscard]] std::string indented_code(std::string_view code, std::string_view indent);
// Wraps the lines that exceed `width`. A continuation is indented to the line's last column, or else to two characters
// after its start. Colour codes count towards the width.
[[nodiscard]] std::string fold(std::string_view lines, std::size_t width);

class Table {
 public:
  enum class Align { kLeft, kRight };
  struct Cell {
    Cell(std::string column, std::string content, Style cell_style = Style::kPlain, Align side = Align::kLeft)
        : title(std::move(column)), text(std::move(content)), style(cell_style), align(side) {}
    template <std::integral Number>
    Cell(std::string column, Number number, Style cell_style = Style::kPlain)
        : Cell(std::move(column), std::to_string(number), cell_style, Align::kRight) {}

    std::string title;  // the column's title
    std::string text;
    Style style;
    Align align;  // right-aligned cells hold numbers and are never wrapped, but their titles are
  };

  // Adds a row. All rows must have the same columns.
  void add(std::vector<Cell> row) { rows_.push_back(std::move(row)); }
  // Renders the table, indented by two spaces, and wraps left-aligned cells to fit `width`. Very long words are broken
  // if necessary. If the table still does not fit, each row becomes a paragraph of "Title text" pairs. Returns an empty
  // string if there are no rows.
  [[nodiscard]] std::string render(std::size_t width, bool color) const;
  // Returns whether the columns fit side by side.
  [[nodiscard]] bool fits(std::size_t width) const { return rows_.empty() || widths(width); }

 private:
  // Returns the column widths, or nothing if the columns do not fit side by side.
  [[nodiscard]] std::optional<std::vector<std::size_t>> widths(std::size_t width) const;
  [[nodiscard]] std::string paragraphs(std::size_t width, bool color) const;

  std::vector<std::vector<Cell>> rows_;
};

}  // namespace zq
