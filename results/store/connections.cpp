#include "results/store/connections.h"

#include "results/store/record_sql.h"

namespace zq {

Status put_connections(Store& store, RunId run, const RecordedConnections& connections) {
  return insert_atomically("cannot write the connections", store.database(), run, connections.samples,
                           connections.groups, connections.listeners, connections.entries);
}

Result<RecordedConnections> recorded_connections(const Store& store, RunId run) {
  return guarded("cannot read the connections", [&]() -> Result<RecordedConnections> {
    RecordedConnections connections;
    ZQ_TRY(connections.samples, read_records<ConnectionSample>(store.database(), run));
    ZQ_TRY(connections.groups, read_records<ConnectionGroup>(store.database(), run));
    ZQ_TRY(connections.listeners, read_records<ListenerRecord>(store.database(), run));
    ZQ_TRY(connections.entries, read_records<ServiceEntry>(store.database(), run));
    return connections;
  });
}

void name_containers(const std::map<std::string, std::string>& owners, RecordedConnections& connections) {
  const std::string prefix = std::string(kContainerOwner) + " ";
  const auto name = [&](std::string& owner) {
    const auto found = owner.starts_with(prefix) ? owners.find(owner.substr(prefix.size())) : owners.end();
    if (found != owners.end()) owner = found->second;
  };
  for (ConnectionGroup& group : connections.groups) name(group.owner);
  for (ListenerRecord& listener : connections.listeners) name(listener.owner);
}

}  // namespace zq
