#include "results/store/instances.h"

#include "results/store/record_sql.h"

namespace zq {

Status put_instances(Store& store, RunId run, const RecordedInstances& instances) {
  return insert_atomically("cannot write the instances", store.database(), run, instances.all, instances.addresses,
                           instances.events);
}

Result<RecordedInstances> recorded_instances(const Store& store, RunId run) {
  return guarded("cannot read the instances", [&]() -> Result<RecordedInstances> {
    RecordedInstances instances;
    ZQ_TRY(instances.all, read_records<InstanceRecord>(store.database(), run));
    ZQ_TRY(instances.addresses, read_records<VirtualAddress>(store.database(), run));
    ZQ_TRY(instances.events, read_records<InstanceEvent>(store.database(), run));
    std::erase_if(instances.events, [&](const InstanceEvent& event) { return event.instance >= instances.all.size(); });
    return instances;
  });
}

}  // namespace zq
