#include "results/store/operations.h"

#include "results/store/record_sql.h"

namespace zq {

Status put_operations(Store& store, RunId run, std::span<const Operation> operations) {
  return guarded("cannot write the operations", [&] {
    SQLite::Transaction transaction(store.database());
    insert_records(store.database(), run, operations);
    transaction.commit();
    return Status();
  });
}

Result<std::vector<Operation>> recorded_operations(const Store& store, RunId run) {
  return guarded("cannot read the operations", [&] { return read_records<Operation>(store.database(), run); });
}

}  // namespace zq
