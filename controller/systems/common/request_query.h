// Turns the requests of cluster and system files into queries.
#pragma once

#include <string>
#include <string_view>

#include "controller/systems/adapter.h"

namespace zq {

// Converts a request, except for its `json`. `fill` replaces the placeholders of its URL, body and headers.
using FillText = std::function<std::string(const std::string&)>;
[[nodiscard]] zonequake::HttpQuery to_http_query(const HttpSpec& request, const FillText& fill = std::identity());

// Returns the query that sends the request from `node`, which may be kController. It has no ID and no credentials.
[[nodiscard]] zonequake::Query request_query(const Cluster& cluster, const RequestSpec& spec, NodeId node, Nanos every);

// Returns the labels of the series of such a query. Those of kController have none.
[[nodiscard]] Labels request_labels(const Cluster& cluster, NodeId node);

// Shortens external text for a message, and replaces the bytes that are not printable ASCII.
[[nodiscard]] std::string printable_excerpt(std::string_view text);

// Compiles the expressions of the service's steps. Fails with kInput and the position of the first mistake.
Status check_expressions(const ServiceSpec& service);

}  // namespace zq
