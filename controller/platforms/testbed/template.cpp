#include "controller/platforms/testbed/template.h"

#include <algorithm>
#include <array>
#include <optional>
#include <vector>

#include "agent/base/list.h"
#include "agent/toml/hint.h"
#include "agent/toml/names.h"
#include "controller/site/spawn.h"

namespace zq::testbed {
namespace {

// Keeps line ends, which are part of the generated files.
std::string_view trim_spaces(std::string_view text) {
  const auto first = text.find_first_not_of(' ');
  if (first == std::string_view::npos) return {};
  return text.substr(first, text.find_last_not_of(' ') - first + 1);
}

class Expander {
 public:
  Expander(const Position& position, const TemplateContext& context)
      : position_(position), context_(context), layout_{context.cluster->testbed_name()} {}

  Result<std::string> expand(std::string_view text) const {
    Status status;
    std::string expanded = expand_template(text, [&](const Placeholder& placeholder) {
      const Result<std::string> value = evaluate(placeholder);
      if (status && !value) status = std::unexpected(value.error());
      return value.value_or("");
    });
    ZQ_RETURN_IF_ERROR(status);
    return expanded;
  }

 private:
  template <class... Args>
  [[nodiscard]] std::unexpected<Error> error(fmt::format_string<Args...> format, Args&&... args) const {
    return fail(ErrorCode::kInput, "{}: {}", position_.to_string(), fmt::format(format, std::forward<Args>(args)...));
  }

  Result<std::string> evaluate(const Placeholder& placeholder) const {
    const std::string_view inside = placeholder.name;
    if (const auto rest = after_word(inside, "each")) return each(*rest);
    if (const auto rest = after_word(inside, "first")) return first(*rest);
    if (const auto rest = after_word(inside, "count")) {
      ZQ_TRY(const auto nodes, select(*rest));
      return std::to_string(nodes.size());
    }
    if (const auto rest = after_word(inside, "majority")) {
      ZQ_TRY(const auto nodes, select(*rest));
      return std::to_string(nodes.size() / 2 + 1);
    }
    if (inside.starts_with("ip:")) return address_in(inside.substr(3), true);
    if (inside.starts_with("ip6:")) return address_in(inside.substr(4), false);
    if (inside.starts_with("label:")) return label(std::string(inside.substr(6)));
    if (inside.starts_with("bin:")) return program(std::string(inside.substr(4)));
    if (inside.starts_with("var:")) return variable(std::string(inside.substr(4)));
    return plain(placeholder);
  }

  static std::optional<std::string_view> after_word(std::string_view text, std::string_view word) {
    if (!text.starts_with(std::string(word) + ' ')) return std::nullopt;
    return trim_spaces(text.substr(word.size() + 1));
  }

  Result<std::vector<const Node*>> select(std::string_view text) const {
    ZQ_TRY(const Selector selector, Selector::parse(trim_spaces(text), position_));
    ZQ_TRY(const NodeSet ids, selector.resolve(*context_.cluster, {}, nullptr));
    std::vector<const Node*> nodes;
    for (const NodeId id : ids) nodes.push_back(&context_.cluster->nodes[id]);
    return nodes;
  }

  Result<std::string> each(std::string_view text) const {
    const auto semicolon = text.find(';');
    const auto second_semicolon = semicolon == std::string_view::npos ? semicolon : text.find(';', semicolon + 1);
    if (second_semicolon == std::string_view::npos) {
      return error("{{each ...}} has the form {{each SELECTOR; SEPARATOR; BODY}}");
    }
    ZQ_TRY(const auto nodes, select(text.substr(0, semicolon)));
    const std::string_view raw = text.substr(semicolon + 1, second_semicolon - semicolon - 1);
    const std::string_view separator = trim_spaces(raw).empty() ? raw : trim_spaces(raw);
    std::string out;
    for (const Node* node : nodes) {
      ZQ_TRY(const std::string body, body_for(*node, text.substr(second_semicolon + 1)));
      if (node != nodes.front()) out += separator;
      out += body;
    }
    return out;
  }

  Result<std::string> first(std::string_view text) const {
    const auto semicolon = text.find(';');
    if (semicolon == std::string_view::npos) {
      return error("{{first ...}} has the form {{first SELECTOR; BODY}}");
    }
    ZQ_TRY(const auto nodes, select(text.substr(0, semicolon)));
    if (nodes.empty()) return error("{{first {}}} selects no node", text);
    return body_for(*nodes.front(), text.substr(semicolon + 1));
  }

  Result<std::string> body_for(const Node& node, std::string_view body) const {
    return Expander(position_, context_.for_node(node)).expand(trim_spaces(body));
  }

  Result<std::string> label(const std::string& text) const {
    const auto bar = text.find('|');
    const std::string key = text.substr(0, bar);
    if (context_.node == nullptr) return error("{{label:{}}} outside of a node", key);
    if (context_.app != nullptr && context_.app->labels.contains(key)) {
      return context_.app->labels.at(key);
    }
    if (context_.node->labels.contains(key)) return context_.node->labels.at(key);
    if (bar != std::string::npos) return text.substr(bar + 1);
    return error("node {} has no label '{}'", context_.node->name, key);
  }

  Result<std::string> address_in(std::string_view network, bool v4) const {
    const char* family = v4 ? "ip" : "ip6";
    if (context_.node == nullptr) return error("{{{}:{}}} outside of a node", family, network);
    const std::vector<std::uint8_t> networks = context_.node->address_networks();
    for (std::size_t i = 0; i < networks.size(); ++i) {
      const IpPrefix& address = context_.node->addresses[i];
      if (address.is_v4() == v4 && std::to_string(networks[i]) == network) return address.to_string();
    }
    return error("{{{}:{}}}: node {} has no such address (of that IP family, in the network with that number)", family,
                 network, context_.node->name);
  }

  Result<std::string> program(const std::string& name) const {
    if (context_.programs != nullptr) context_.programs->insert(name);
    if (auto found = find_program(name, context_.bin_dir)) return std::move(*found);
    return error("the program '{}' is {}", name, where_it_is_not(context_.bin_dir));
  }

  Result<std::string> variable(const std::string& name) const {
    if (context_.vars != nullptr && context_.vars->contains(name)) return context_.vars->at(name);
    const std::string hint = context_.vars == nullptr ? "" : nearest_hint(name, names_of(*context_.vars), "captured");
    return error("no earlier step captures '{}'{}", name, hint);
  }

  Result<std::string> plain(const Placeholder& placeholder) const {
    const std::string name(placeholder.name);
    if (name == "cluster") return context_.cluster->testbed_name();
    if (name == "core_netns") return layout_.core_netns();
    if (name == "cluster_data") return layout_.shared_dir();
    const std::string& binary = context_.agent_binary;
    if (name == "agent_binary") return binary;
    if (name == "agent_dir") return binary.substr(0, binary.rfind('/'));

    static constexpr std::array kOfApp{"app", "replicas", "port_first", "port_last"};
    static constexpr std::array kOfNode{"name",  "zone", "region", "ip",    "host",  "ip6",
                                        "index", "dir",  "data",   "netns", "cgroup"};
    if (contains(kOfApp, name)) {
      if (context_.app == nullptr)
        return error("the variable {{{}}} cannot be used outside of a step with per = \"app\"", name);
      return of_app(name, *context_.app);
    }
    if (contains(kOfNode, name)) {
      if (context_.node == nullptr)
        return error("the variable {{{}}} cannot be used outside of a node's process or step", name);
      return of_node(name, *context_.node);
    }
    std::vector<std::string> known{"cluster", "cluster_data", "agent_binary", "agent_dir", "core_netns"};
    known.insert(known.end(), kOfNode.begin(), kOfNode.end());
    known.insert(known.end(), kOfApp.begin(), kOfApp.end());
    return error("{}", describe_unknown(placeholder, known));
  }

  static std::string of_app(const std::string& name, const AppSpec& app) {
    if (name == "app") return app.name;
    if (name == "replicas") return std::to_string(app.replicas);
    return std::to_string(name == "port_first" ? app.port_first : app.port_last);
  }

  Result<std::string> of_node(const std::string& name, const Node& node) const {
    if (const PlaceholderValues common = node.placeholders(); common.contains(name)) return common.at(name);
    if (name == "dir") return layout_.node_dir(node.name);
    if (name == "data") return layout_.node_data_dir(node.name);
    if (name == "netns") return layout_.node_netns(node.name);
    if (name == "cgroup") return "/" + layout_.node_cgroup(node.name);
    if (name == "index") {
      const auto& nodes = context_.cluster->nodes;
      return std::to_string(std::ranges::find(nodes, node.name, &Node::name) - nodes.begin() + 1);
    }
    auto address = node.host(name != "ip6");
    if (!address && name != "ip6") address = node.host(false);
    if (!address) return error("{{{}}}: node {} has no IPv6 address", name, node.name);
    const bool in_brackets = name == "host" && !address->is_v4();
    return in_brackets ? fmt::format("[{}]", address->to_string()) : address->to_string();
  }

  const Position& position_;
  const TemplateContext context_;
  const Layout layout_;
};

}  // namespace

Result<std::string> expand(const TemplateText& text, const TemplateContext& context) {
  return Expander(text.position, context).expand(text.value);
}

}  // namespace zq::testbed
