# A release build compiles each library as one unit, so small folders share one. scripts/house-rules checks the
# dependencies between folders.
zq_library(zq_plan DIRS plan site verify LINK zq_codec zq_store)
zq_library(zq_systems DIRS systems LINK zq_jq zq_plan)
target_compile_definitions(zq_systems PRIVATE ZQ_DATA_DIR="${PROJECT_SOURCE_DIR}/experiments")
zq_library(zq_cluster DIRS check fleet LINK zq_query zq_results zq_systems absl::time OpenSSL::SSL)
zq_library(zq_run DIRS run LINK zq_cluster)
zq_library(zq_platforms DIRS inspect platforms
           APART platforms/kubernetes/api/port_forward.cpp  # Beast takes long to compile
           LINK zq_dataplane zq_run PkgConfig::ELF PkgConfig::LIBBPF PkgConfig::NL yaml-cpp)
set(headers_of_copy platforms/compose/sandbox/firewall_shared.h platforms/compose/sandbox/helpers.bpf.h
                    platforms/compose/failover/failover_shared.h)
zq_bpf_skeleton(zq_firewall platforms/compose/sandbox/firewall.bpf.c HEADERS ${headers_of_copy})
zq_bpf_skeleton(zq_names platforms/compose/failover/names.bpf.c HEADERS ${headers_of_copy})
zq_bpf_skeleton(zq_old_address platforms/compose/failover/old_address.bpf.c HEADERS ${headers_of_copy})
zq_bpf_skeleton(zq_messages platforms/compose/failover/messages.bpf.c HEADERS ${headers_of_copy})
add_custom_target(zq_copy_skeletons DEPENDS zq_firewall.skel.h zq_messages.skel.h zq_names.skel.h zq_old_address.skel.h)
add_dependencies(zq_platforms zq_copy_skeletons)
add_dependencies(zq_gate_skeleton zq_copy_skeletons)  # the linter builds that for all generated BPF headers
target_include_directories(zq_platforms SYSTEM PRIVATE ${CMAKE_CURRENT_BINARY_DIR})
zq_library(zq_campaign DIRS campaign confirm explore gameday survive LINK zq_platforms zq_server PkgConfig::ICAL)
zq_library(zq_cli DIRS cli ../agent/usage LINK zq_campaign)
# `zonequake help` prints the pages of docs/reference, and lists them in this order.
set(ZQ_HELP "")
foreach(topic cluster services steps failover fix survive zone-faults providers check workloads why causes experiment
              faults expressions signals verdicts invariants explore codes results gameday alerts logs namespaces groups system
              recipe deviations config compose agent glossary)
  set(page ${PROJECT_SOURCE_DIR}/docs/reference/${topic}.md)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${page})
  file(READ ${page} text)
  string(REGEX MATCH "^# ([^\n]+)\n\n(.*)$" matched "${text}")
  string(APPEND ZQ_HELP "{\"${topic}\", \"${CMAKE_MATCH_1}\", R\"page(${CMAKE_MATCH_2})page\"},\n")
endforeach()
file(CONFIGURE OUTPUT generated/help_topics.inc CONTENT "@ZQ_HELP@" @ONLY)
target_include_directories(zq_cli PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/generated)

zq_program(zonequake FILES cli/main.cpp LINK zq_cli)
