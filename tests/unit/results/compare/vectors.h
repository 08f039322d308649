// Inputs and expected results of the statistics, made with R.
#pragma once

#include <fstream>
#include <nlohmann/json.hpp>

namespace zq::comparison {

inline const nlohmann::json& vectors() {
  static const nlohmann::json kVectors =
      nlohmann::json::parse(std::ifstream(ZQ_SOURCE_DIR "/tests/unit/results/compare/vectors.json"));
  return kVectors;
}

inline constexpr double kTolerance = 1e-9;

}  // namespace zq::comparison
