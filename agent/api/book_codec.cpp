#include "agent/api/book_codec.h"

#include "agent/api/address_codec.h"
#include "agent/base/scope.h"

namespace zq {
namespace {

using LocalAddresses = google::protobuf::RepeatedPtrField<zonequake::LocalAddress>;

void write_local(const std::vector<LocalAddress>& addresses, LocalAddresses& message) {
  for (const LocalAddress& local : addresses) {
    zonequake::LocalAddress& written = *message.Add();
    written.set_address(to_wire(local.address));
    written.set_device(local.device);
  }
}

Result<std::vector<LocalAddress>> read_local(const LocalAddresses& message) {
  std::vector<LocalAddress> addresses;
  addresses.reserve(static_cast<std::size_t>(message.size()));
  for (const auto& local : message) {
    ZQ_TRY(const IpAddress address, read_address(local.address(), "inventory"));
    addresses.push_back({address, local.device()});
  }
  return addresses;
}

using WireNetworks = google::protobuf::RepeatedPtrField<zonequake::Network>;

void write_networks(const std::vector<IpPrefix>& networks, WireNetworks& message) {
  for (const IpPrefix& network : networks) {
    zonequake::Network& written = *message.Add();
    written.set_address(to_wire(network.address()));
    written.set_length(network.mapped_length());
  }
}

Result<std::vector<IpPrefix>> read_networks(const WireNetworks& message) {
  std::vector<IpPrefix> networks;
  for (const zonequake::Network& network : message) {
    ZQ_TRY(const IpPrefix prefix, read_prefix(network.address(), network.length(), "inventory"));
    networks.push_back(prefix);
  }
  return networks;
}

}  // namespace

zonequake::BookEntry to_wire(const BookAddress& entry) {
  zonequake::BookEntry message;
  message.set_address(to_wire(entry.prefix.address()));
  message.set_length(entry.prefix.mapped_length());
  message.set_group(entry.group);
  message.set_network(entry.network);
  return message;
}

Result<std::vector<BookAddress>> read_book(const BookEntries& entries, std::uint32_t groups) {
  std::vector<BookAddress> book;
  book.reserve(static_cast<std::size_t>(entries.size()));
  for (const auto& entry : entries) {
    ZQ_TRY(const IpPrefix prefix, read_prefix(entry.address(), entry.length(), "book"));
    if (entry.group() >= groups) {
      return fail(ErrorCode::kInput, "book {}: group {} does not exist, there are {}",
                  prefix.to_string(), entry.group(), groups);
    }
    if (entry.network() > kMaxNetworks) {
      return fail(ErrorCode::kInput, "book {}: network {} is above {}", prefix.to_string(),
                  entry.network(), kMaxNetworks);
    }
    book.push_back({prefix, entry.group(), static_cast<std::uint8_t>(entry.network())});
  }
  return book;
}

zonequake::BookRequest to_wire(const BookChange& change) {
  zonequake::BookRequest request;
  for (const BookAddress& entry : change.put) *request.add_put() = to_wire(entry);
  for (const IpPrefix& prefix : change.gone) {
    zonequake::BookEntry& message = *request.add_gone();
    message.set_address(to_wire(prefix.address()));
    message.set_length(prefix.mapped_length());
  }
  return request;
}

Result<BookChange> read_book_change(const zonequake::BookRequest& request, std::uint32_t groups) {
  BookChange change;
  ZQ_TRY(change.put, read_book(request.put(), groups));
  for (const auto& entry : request.gone()) {
    ZQ_TRY(const IpPrefix prefix, read_prefix(entry.address(), entry.length(), "gone"));
    change.gone.push_back(prefix);
  }
  return change;
}

zonequake::Inventory to_wire(const Inventory& inventory) {
  zonequake::Inventory message;
  message.set_revision(inventory.revision);
  message.set_as_before_mono_ns(to_ns(inventory.as_before));
  write_local(inventory.addresses, *message.mutable_addresses());
  message.set_netns(inventory.netns);
  for (const Guest& guest : inventory.guests) {
    zonequake::Guest& written = *message.add_guests();
    written.set_netns(guest.netns);
    write_local(guest.addresses, *written.mutable_addresses());
    write_local(guest.ungated, *written.mutable_ungated());
  }
  write_networks(inventory.inner, *message.mutable_inner());
  write_networks(inventory.local, *message.mutable_local());
  for (const SeenAddress& seen : inventory.seen) {
    zonequake::SeenAddress& written = *message.add_seen();
    written.set_address(to_wire(seen.address));
    written.set_device(seen.device);
    written.set_since_mono_ns(to_ns(seen.since));
  }
  return message;
}

Result<Inventory> read_inventory(const zonequake::Inventory& message) {
  Inventory inventory;
  inventory.revision = message.revision();
  inventory.as_before = mono_from_ns(message.as_before_mono_ns());
  ZQ_TRY(inventory.addresses, read_local(message.addresses()));
  inventory.netns = message.netns();
  for (const auto& guest : message.guests()) {
    ZQ_TRY(auto addresses, read_local(guest.addresses()));
    ZQ_TRY(auto ungated, read_local(guest.ungated()));
    inventory.guests.push_back({guest.netns(), std::move(addresses), std::move(ungated)});
  }
  ZQ_TRY(inventory.inner, read_networks(message.inner()));
  ZQ_TRY(inventory.local, read_networks(message.local()));
  for (const auto& seen : message.seen()) {
    ZQ_TRY(const IpAddress address, read_address(seen.address(), "inventory"));
    inventory.seen.push_back({address, seen.device(), mono_from_ns(seen.since_mono_ns())});
  }
  return inventory;
}

}  // namespace zq
