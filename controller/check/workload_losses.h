// Predicts what the loss of each zone does to each workload, from where its instances run now. Does no I/O.
#pragma once

#include "controller/systems/facts.h"
#include "results/report/services/predicted_survival.h"

namespace zq {

// The options of `survive` that a prediction depends on.
struct PredictionOptions {
  bool regions = false, replacements = false;
};

// Returns a row for each app that has a `table_name`, and a column for each zone or region that is known to have a
// member. All apps compete for the free resources.
[[nodiscard]] PredictedSurvival predict_survival(const Cluster& cluster, const Facts& facts, PredictionOptions options);

}  // namespace zq
