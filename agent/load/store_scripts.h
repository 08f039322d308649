// What the clients of a store do; docs/experiments.md describes each. No script repeats a write of its
// history, and every value there is unique.
#pragma once

#include "agent/load/store_client.h"

namespace zq {

// Returns a script for each connection of a client beside the writer. After a stop request, those of kLeases still wait
// up to 25 s for the expiry of a lease that they have abandoned.
[[nodiscard]] std::vector<StoreClient::Script> scripts_of(ClientKind kind);

// Tests each operation of a system file's client on `key`, so that a mistake in that file does not look like a store
// that is down or loses data.
Status test_operations(StoreClient& client, const std::string& key, bool has_read_local);

// Waits, while the clients go on, until the watch has reported a write that is newer than this call. It gives up after
// a time that lets the history tell a silent watch from a slow one.
void await_watch(const ClientContext& context);

// Deletes the keys that clients of this kind share. `target` has the shared prefix. Stop all clients of this node
// first, so that their history ends before the deletion.
Status delete_shared_keys(ClientKind kind, WriteTarget& target);

}  // namespace zq
