#include "experiments/format/refusal.h"

namespace zq {

std::span<const RefusalType> refusal_types() {
  static constexpr RefusalType kTable[] = {
#define ZQ_REFUSAL(name, code, error, cause, remedy) {code, ErrorCode::error, cause, remedy},
#include "experiments/format/refusal_codes.inc"
#undef ZQ_REFUSAL
  };
  return kTable;
}

const RefusalType& type_of(RefusalCode code) { return refusal_types()[static_cast<std::size_t>(code)]; }

std::string message_with_code(const Error& error) {
  return error.refusal ? fmt::format("{} [{}]", error.message, type_of(*error.refusal).code) : error.message;
}

}  // namespace zq
