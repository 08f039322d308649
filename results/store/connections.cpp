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

}  // namespace zq
