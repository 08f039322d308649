find_package(GTest REQUIRED)
include(GoogleTest)

# Optimising the tests would cost more time than it saves when they run.
add_compile_options($<$<CONFIG:Release>:-O0>)

zq_precompiled_header(zq_test_headers <gmock/gmock.h> <gtest/gtest.h>)
target_link_libraries(zq_test_headers PRIVATE GTest::gmock)
set(ZQ_PRECOMPILED zq_test_headers)
link_libraries(GTest::gmock)
add_compile_definitions(ZQ_SOURCE_DIR="${PROJECT_SOURCE_DIR}" ZQ_BIN_DIR="${CMAKE_BINARY_DIR}/bin")

# The programs that the tests of these labels need.
add_custom_target(unit_tests)
add_custom_target(integration_tests)
add_custom_target(short_tests)
add_custom_target(timed_tests)

# Helpers that tests of several folders share.
zq_library(zq_test_support DIRS support LINK zq_load zq_query zq_results OpenSSL::SSL GTest::gtest GTest::gmock)

# zq_vm_test(NAME binary FILTER filter [LABEL timed|vm] [TIMEOUT processor-seconds] [REAL_TIME] [WITHOUT module]
# [KERNEL 5.10|6.1|6.12]): tests of a binary in a kernel of Debian's (scripts/vm). On virtual time, which counts
# instructions and so is exact whatever else the host does, or on real time with two CPUs, where threads
# race. WITHOUT a module of the kernel, zonequake has to do by itself what that would do.
function(zq_vm_test name binary)
  cmake_parse_arguments(ARG "REAL_TIME" "FILTER;LABEL;TIMEOUT;WITHOUT;KERNEL" "" ${ARGN})
  if(NOT ARG_LABEL)
    set(ARG_LABEL vm)
  endif()
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 1500)  # it only ends what hangs; some machines emulate half as fast as others
  endif()
  if(NOT ARG_KERNEL)
    set(ARG_KERNEL 6.1)
  endif()
  set(time virtual)
  set(processors 1)
  if(ARG_REAL_TIME)
    set(time real)
    set(processors 2)
  endif()
  set(command "exec $<TARGET_FILE:${binary}> --gtest_filter='${ARG_FILTER}'")
  if(ARG_WITHOUT)
    string(PREPEND command "echo install ${ARG_WITHOUT} false >/etc/modprobe.d/without.conf && ")
  endif()
  add_test(NAME vm.${name}
           COMMAND ${PROJECT_SOURCE_DIR}/scripts/vm run -k ${ARG_KERNEL} -t ${time} -T ${ARG_TIMEOUT} -C ${PROJECT_SOURCE_DIR} --
                   "${command}")
  math(EXPR hard_timeout "5 * ${ARG_TIMEOUT} + 30")  # see scripts/vm
  # The cost makes ctest begin with them. A filter that matches nothing is a mistake, which GoogleTest
  # takes for success.
  set_tests_properties(vm.${name} PROPERTIES LABELS ${ARG_LABEL} TIMEOUT ${hard_timeout} PROCESSORS ${processors}
                                             COST ${ARG_TIMEOUT} FAIL_REGULAR_EXPRESSION "Running 0 tests")
endfunction()

# The weights of tests on clusters, for which scripts/test has three slots on two cores. A test runs alone if it is
# heavy, measures times, kills agents or looks at the whole machine.
set(weight_light PROCESSORS 1)   # up to a quarter of a core
set(weight_medium PROCESSORS 2)  # about half of one
set(weight_alone RUN_SERIAL ON)

# zq_test(NAME DIRS dir... LINK targets... LABELS label [TIMED label] [TIMEOUT seconds]): one binary from every
# .cpp below the directories, or of FILES. Tests that an earlier FILES has named are not taken again.
# Suites whose name begins with Timed assert how long something takes, which no busy machine can keep:
# they run on the virtual clock only, as the test vm.NAME.timed, which TIMED labels.
# PURE marks the tests of pure functions, which start no thread that ThreadSanitizer could check.
set(timed_suites "Timed*:*/Timed*")
set(audit "XDG_STATE_HOME=${PROJECT_BINARY_DIR}/state")  # the controllers' audit logs are there
function(zq_test name)
  cmake_parse_arguments(ARG "PURE" "TIMEOUT;TIMED" "DIRS;FILES;LINK;LABELS;APART" ${ARGN})
  get_property(taken GLOBAL PROPERTY ZQ_TAKEN_TESTS)
  set(tests ${ARG_FILES})
  list(FILTER tests INCLUDE REGEX "_test\\.cpp$")
  set_property(GLOBAL APPEND PROPERTY ZQ_TAKEN_TESTS ${tests})
  add_executable(${name})
  zq_sources(${name} DIRS ${ARG_DIRS} FILES ${ARG_FILES} APART ${ARG_APART} EXCEPT ${taken})
  target_link_libraries(${name} PRIVATE ${ARG_LINK} zq_test_support GTest::gtest_main)
  if(ARG_PURE AND ZQ_SANITIZE STREQUAL thread)
    return()
  endif()
  foreach(label IN ITEMS ${ARG_LABELS} ${ARG_TIMED})
    if(TARGET ${label}_tests)
      add_dependencies(${label}_tests ${name})
    endif()
  endforeach()
  if(ARG_LABELS MATCHES "^(short|clusters)$")
    set(weight ${weight_alone})
  endif()
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 300)  # it only ends what hangs; an unoptimised test may take two minutes on a slow machine
  endif()
  if(ARG_LABELS AND ZQ_SANITIZE)  # a few shards per program, as each start takes a second
    foreach(shard 0 1 2 3)
      add_test(NAME ${name}.${shard} COMMAND ${name} --gtest_filter=-${timed_suites})
      set_tests_properties(${name}.${shard} PROPERTIES LABELS "${ARG_LABELS}" TIMEOUT 1200
                           ENVIRONMENT "${audit};GTEST_TOTAL_SHARDS=4;GTEST_SHARD_INDEX=${shard}")
    endforeach()
  elseif(ARG_LABELS)
    gtest_discover_tests(${name} DISCOVERY_TIMEOUT 60 TEST_FILTER "-${timed_suites}"
                         PROPERTIES LABELS "${ARG_LABELS}" TIMEOUT ${ARG_TIMEOUT} ${weight} ENVIRONMENT "${audit}")
  endif()
  if(ARG_TIMED)
    zq_vm_test(${name}.timed ${name} FILTER ${timed_suites} LABEL ${ARG_TIMED})
  endif()
endfunction()

zq_test(base_test DIRS unit/agent/base unit/agent/jq unit/agent/os LINK zq_jq LABELS unit)
add_test(NAME base.dropped_result COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/unit/agent/base/dropped_result_test
                                          ${CMAKE_CXX_COMPILER})
set_tests_properties(base.dropped_result PROPERTIES LABELS unit)
zq_test(codec_test PURE DIRS unit/agent/api LINK zq_codec LABELS unit)
zq_test(processes_test DIRS unit/agent/connections unit/agent/load unit/agent/logs unit/agent/processes unit/agent/session
        LINK zq_agent zq_load LABELS unit)
zq_test(dataplane_unit_test DIRS unit/agent/dataplane LINK zq_dataplane LABELS unit)
zq_test(experiments_test PURE DIRS unit/experiments LINK zq_systems LABELS unit TIMED timed)
zq_test(plan_test PURE DIRS unit/controller/plan LINK zq_plan zq_systems LABELS unit TIMED timed
        APART unit/controller/plan/property_test.cpp)  # has Dice and World of its own
zq_test(judge_test PURE DIRS unit/results/verdict/history unit/results/verdict/expectations
        LINK zq_judge zq_systems LABELS unit)
# These process huge inputs. The linker keeps the first copy of a template, which must be the product's optimised one.
target_link_options(experiments_test PRIVATE
                    LINKER:--whole-archive,$<TARGET_FILE:zq_experiments>,$<TARGET_FILE:zq_toml>,--no-whole-archive)
target_link_options(judge_test PRIVATE LINKER:--whole-archive,$<TARGET_FILE:zq_judge>,--no-whole-archive)
target_link_options(plan_test PRIVATE LINKER:--whole-archive,$<TARGET_FILE:zq_plan>,--no-whole-archive)
zq_test(check_test PURE DIRS unit/controller/check LINK zq_cluster LABELS unit)
zq_test(results_test DIRS unit/results/answer unit/results/compare unit/results/report unit/results/store unit/results/verdict/invariants
        unit/results/verdict/services unit/results/verdict/workloads unit/results/diagnosis unit/results/traffic
        LINK zq_results zq_plan LABELS unit TIMED timed)
zq_test(systems_test PURE DIRS unit/controller/systems LINK zq_cluster zq_systems zq_judge LABELS unit)
zq_test(fleet_test DIRS unit/controller/fleet LINK zq_cluster LABELS unit)
zq_test(run_test DIRS unit/controller/run unit/controller/verify unit/results/verdict/scope
        FILES unit/controller/inspect/query_once_test.cpp LINK zq_campaign LABELS unit
        APART unit/controller/verify/measure_test.cpp
              unit/controller/verify/path_request_test.cpp)  # their seconds() is not that of plan_builder.h
add_test(NAME run.all_random_members COMMAND run_test --gtest_filter=RandomMembers.*)
set_tests_properties(run.all_random_members PROPERTIES LABELS crashes TIMEOUT 1800 ENVIRONMENT ZQ_QUORUM_CASES=10000)
zq_test(discover_test DIRS unit/controller/inspect/discover unit/controller/platforms/kubernetes
        FILES unit/controller/platforms/declarations_test.cpp unit/controller/platforms/group_apps_test.cpp
        LINK zq_campaign LABELS unit)
zq_test(gameday_test DIRS unit/controller/gameday LINK zq_campaign LABELS unit)
zq_test(cli_test DIRS unit/controller/cli unit/controller/campaign unit/controller/confirm unit/controller/explore
        unit/controller/survive LINK zq_cli LABELS unit)
add_dependencies(cli_test zonequake zonequake-agent)
zq_test(testbed_unit_test DIRS unit/controller/platforms/compose unit/controller/platforms/testbed
        LINK zq_platforms LABELS unit)
foreach(script house_rules release run_tests setup setup_kubernetes usage)
  add_test(NAME scripts.${script} COMMAND unit/scripts/${script}_test WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  set_tests_properties(scripts.${script} PROPERTIES LABELS unit)
endforeach()

set(agent integration/agent)
zq_test(query_test DIRS ${agent}/query FILES ${agent}/load/service/open_loop_test.cpp
        LINK zq_query LABELS integration TIMED timed)
add_dependencies(query_test zonequake-load)
zq_test(dataplane_test DIRS ${agent}/dataplane/gate ${agent}/dataplane/netlink LINK zq_dataplane LABELS integration TIMED timed)
zq_test(delay_line_test DIRS ${agent}/dataplane/delay_line LINK zq_dataplane LABELS integration TIMED vm)
zq_test(shaper_test DIRS ${agent}/dataplane/queues LINK zq_dataplane LABELS integration TIMED timed)
zq_test(journey_test FILES ${agent}/load/service/journey_test.cpp LINK zq_run LABELS integration)
zq_test(agent_test DIRS ${agent}/connections ${agent}/load ${agent}/logs ${agent}/paths ${agent}/processes ${agent}/session
        LINK zq_agent zq_load zq_cluster LABELS integration TIMED vm)
add_dependencies(agent_test zonequake-agent zonequake-load)

# Agents with the rights that systemd's unit gives them. Sanitizers need more.
if(NOT ZQ_SANITIZE)
  add_test(NAME package.capabilities COMMAND package/capabilities_test ${CMAKE_BINARY_DIR}
           WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  set_tests_properties(package.capabilities PROPERTIES LABELS integration TIMEOUT 300)
  foreach(name chart discover edge shop stores survive)
    add_test(NAME kubernetes.${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/kubernetes/${name}_test ${CMAKE_BINARY_DIR})
    set_tests_properties(kubernetes.${name} PROPERTIES LABELS kubernetes TIMEOUT 3600 RUN_SERIAL ON)
  endforeach()
endif()

set(controller integration/controller)
zq_test(adapters_clusters_test FILES ${controller}/systems/scheduler_test.cpp calibration/live/cluster.cpp
        LINK zq_calibration zq_systems LABELS clusters)
add_dependencies(adapters_clusters_test zq-calibration-master zq-calibration-agent zq-calibration-scheduler)
zq_test(adapters_test DIRS ${controller}/systems LINK zq_query zq_systems LABELS integration)
zq_test(treatment_test DIRS ${controller}/run LINK zq_run zq_agent TIMED vm)
add_dependencies(treatment_test zonequake-agent)
zq_test(testbed_clusters_test FILES ${controller}/platforms/testbed/real_systems_test.cpp
        LINK zq_platforms zq_dataplane LABELS clusters TIMEOUT 300)
add_dependencies(testbed_clusters_test zonequake-agent zonequake-load)
zq_test(testbed_systems_test FILES ${controller}/platforms/testbed/systems_test.cpp
        LINK zq_platforms zq_dataplane LABELS clusters TIMEOUT 300)
add_dependencies(testbed_systems_test zonequake-agent zonequake-load)
zq_test(testbed_test DIRS ${controller}/platforms/testbed LINK zq_platforms zq_dataplane LABELS integration TIMEOUT 300 TIMED vm)
add_dependencies(testbed_test zonequake-agent zonequake-load)
zq_test(sandbox_test DIRS ${controller}/platforms/compose LINK zq_platforms LABELS integration)
zq_test(server_test DIRS integration/results LINK zq_cli LABELS integration)
zq_test(commands_test DIRS ${controller}/cli LINK zq_cli LABELS integration)
add_dependencies(commands_test zonequake)

# Whole runs. A plain scripts/test runs the label `smoke`. CI adds `short`, which covers each way to end a run, and
# `survive` and `why` on the shop and on a Compose project. The others take hours.
zq_test(alerting_test FILES e2e/alerting_test.cpp LINK zq_run absl::time LABELS short TIMEOUT 600)
add_dependencies(alerting_test zonequake zonequake-agent zonequake-load)
zq_test(large_fleet_test FILES e2e/large_fleet_test.cpp LINK zq_simulated_agents LABELS short TIMEOUT 600)
add_dependencies(large_fleet_test zonequake)
zq_test(e2e_test DIRS e2e LINK zq_plan zq_results zq_dataplane)

# zq_whole_runs(LABEL WEIGHT patterns...): labels the tests of e2e_test that match, and that no earlier call has taken.
set(taken_runs "CrashDocument.*")
function(zq_whole_runs label weight)
  string(JOIN ":" patterns ${ARGN})
  gtest_discover_tests(e2e_test DISCOVERY_TIMEOUT 60 TEST_FILTER "${patterns}-${taken_runs}"
                       PROPERTIES LABELS ${label} TIMEOUT 600 ${weight_${weight}} ENVIRONMENT "${audit}")
  set(taken_runs "${taken_runs}:${patterns}" PARENT_SCOPE)
endfunction()
zq_whole_runs(smoke alone Cli.WhatARunLeavesCanBeShownExportedAndJudgedAgain Crash.CtrlCHealsDisarmsAndRecordsAborted
              Witnesses.AKillOrPauseMustSilenceTheServer)
zq_whole_runs(short light Outside.IsASideOfItsOwn Outside.AZoneWithoutPowerLosesItsCustomers
              Outside.AnUndeclaredTargetOfACheckPreventsAPass)
zq_whole_runs(short medium Apps/*/shop_pool RealStore.*)
zq_whole_runs(short alone OwnSystem.PassesOnlyWhileAllItsExpressionsEnd Exploration.* Churn.*)
zq_whole_runs(systems medium ShopOrders.* Apps/*/shop_* Apps/*/pool_hangs Apps/*/retry_storm Files/*/Consul Files/*/Nats)
zq_whole_runs(systems light Apps/*)
zq_whole_runs(systems alone Files/* Consul.* Mongodb.* Rabbitmq.* Nomad.*)
# Every crash at every step takes hours of waiting: `scripts/test --all crashes` runs them all.
zq_whole_runs(clusters alone Cell/Crashes.*_Agent_Fault Cell/Crashes.*/Kill_*_Arming Seed/Deaths.*/1)
zq_whole_runs(crashes light Cell/Crashes.* Seed/Deaths.*)
zq_whole_runs(clusters light SurviveOnApps.* Outside.* OwnService.* Agentless.* Until.* UnsoundSystems.*
              Catalogue/*/Etcd*)
zq_whole_runs(clusters medium WhyConfirm.* Catalogue/*/Zookeeper*)
zq_whole_runs(clusters alone *)
if(NOT ZQ_SANITIZE)  # sanitizer builds leave the program out
  add_test(NAME crashes.document COMMAND e2e_test --gtest_filter=CrashDocument.*)
  set_tests_properties(crashes.document PROPERTIES LABELS unit)
endif()
add_dependencies(e2e_test zonequake zonequake-agent zonequake-load)
add_dependencies(short_tests e2e_test)

if(NOT ZQ_SANITIZE)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS compose/compose_test)
  file(STRINGS compose/compose_test steps REGEX "^(# The steps|[a-z0-9_]+\\(\\) {$)")
  string(REGEX REPLACE ".*# The steps[^;]*;|\\(\\) {" "" steps "${steps}")
  foreach(step IN LISTS steps)
    add_test(NAME compose.${step} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/compose/compose_test ${CMAKE_BINARY_DIR} ${step})
    set_tests_properties(compose.${step} PROPERTIES LABELS systems TIMEOUT 1200 RUN_SERIAL ON)
  endforeach()
  set_tests_properties(compose.failover compose.restarts compose.sandbox PROPERTIES LABELS short)
  add_test(NAME providers.aws COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/providers/aws_test ${CMAKE_BINARY_DIR})
  set_tests_properties(providers.aws PROPERTIES LABELS systems TIMEOUT 1200)
  add_test(NAME docs.commands COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/docs/commands_test ${CMAKE_BINARY_DIR})
  add_test(NAME docs.guide_table COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/docs/guide_table_test)
  add_test(NAME replay COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/replay/replay_test ${CMAKE_BINARY_DIR})
  add_test(NAME replay.damage COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/replay/damage_test ${CMAKE_BINARY_DIR})
  add_test(NAME replay.schemas COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/replay/schemas_test ${CMAKE_BINARY_DIR})
  set_tests_properties(docs.commands docs.guide_table replay replay.damage replay.schemas
                       PROPERTIES LABELS unit TIMEOUT 300)
  add_test(NAME docs.release COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/docs/release_test ${CMAKE_BINARY_DIR})
  set_tests_properties(docs.release PROPERTIES LABELS short TIMEOUT 600)  # it needs the history
  add_test(NAME docs.tutorial COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/docs/tutorial_test ${CMAKE_BINARY_DIR})
  set_tests_properties(docs.tutorial PROPERTIES LABELS clusters TIMEOUT 2400 RUN_SERIAL ON ENVIRONMENT "${audit}"
                       REQUIRED_FILES ${PROJECT_SOURCE_DIR}/docs/tutorial.md)
endif()

# The experiments about Kubernetes itself, and one in which its leader restarts, each as EXPERIMENT:CLUSTER.
# They need `scripts/setup kubernetes`.
foreach(run k1-eviction-rate:large-zone k2-partial-zone:large-zone k3-all-workers-lost:small k3-all-workers-lost:kubeadm
            k4-statefulset:apps k4-out-of-service:apps k5-disruption-budget:apps k6-spread-constraint:apps
            k7-dead-endpoints:small k8-api-server-loses-etcd:t2 k9-webhook-deadlock:webhook k10-dns:dns
            k11-controller-killed:t2 k11-controller-paused:t2 k12-kubelet-restarts:small t2-x2-all-zones-apart:t2)
  string(REPLACE ":" ";kubernetes-" arguments ${run})
  string(REGEX REPLACE "^k" "kubernetes-k" arguments "${arguments}")
  add_test(NAME kubernetes.${run}
           COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/kubernetes/experiment_test ${CMAKE_BINARY_DIR} ${arguments})
  set_tests_properties(kubernetes.${run} PROPERTIES LABELS kubernetes TIMEOUT 900 RUN_SERIAL ON ENVIRONMENT "${audit}")
endforeach()

add_subdirectory(calibration)

add_test(NAME kubernetes.faults COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/kubernetes/faults_test ${CMAKE_BINARY_DIR})
set_tests_properties(kubernetes.faults PROPERTIES LABELS kubernetes TIMEOUT 2400 RUN_SERIAL ON ENVIRONMENT "${audit}")

# zq_bench(NAME sources... LINK targets...): the target bench_NAME, which scripts/bench runs. No test run includes it.
function(zq_bench name)
  zq_program(bench_${name} ${ARGN} zq_dataplane)
  set_target_properties(bench_${name} PROPERTIES OUTPUT_NAME ${name} RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bench)
endfunction()
zq_bench(fleet FILES bench/fleet.cpp LINK zq_simulated_agents)
zq_bench(kubernetes DIRS bench/kubernetes LINK zq_platforms)
zq_bench(writes FILES bench/writes.cpp LINK zq_load)
zq_bench(rivals FILES bench/rivals.cpp LINK zq_codec)
# These measure code of their own, so it is optimised like the product.
block()
  set(ZQ_PRECOMPILED zq_headers)
  zq_library(zq_simulated_agents DIRS bench/simulated LINK zq_cluster)
  target_compile_options(zq_simulated_agents PRIVATE $<$<CONFIG:Release>:-O1>)
  zq_bench(connections FILES bench/connections.cpp LINK zq_agent)
  target_compile_options(bench_connections PRIVATE $<$<CONFIG:Release>:-O1>)
  foreach(name address_map delay_line history judge)
    zq_bench(${name} FILES bench/${name}.cpp LINK zq_results)
    target_compile_options(bench_${name} PRIVATE $<$<CONFIG:Release>:-O1>)
  endforeach()
endblock()

zq_program(zq_clock_server FILES vm/clock_server/main.cpp LINK zq_base)
zq_test(vm_clocks_test DIRS vm/clocks LINK zq_results LABELS vm TIMEOUT 600)
add_dependencies(vm_clocks_test zonequake zonequake-agent zq_clock_server)

# Everything else that Debian's kernel does differently from the one that builds. The floods of the
# gate's tests belong to real time, and there is another for it below.
foreach(kernel 5.10 6.1 6.12)
  zq_vm_test(gate_${kernel} dataplane_test TIMEOUT 3000 KERNEL ${kernel}
             FILTER "-${timed_suites}:Window.SwappingSchedules*:Queued.UnimpairedTraffic*")
  zq_vm_test(sandbox_${kernel} sandbox_test KERNEL ${kernel} FILTER *)
endforeach()
zq_vm_test(shaper shaper_test FILTER "-${timed_suites}")
zq_test(vm_faults_test DIRS vm/faults LINK zq_dataplane)
zq_vm_test(delays vm_faults_test FILTER "*Delay*:*Jitter*")
zq_vm_test(losses vm_faults_test FILTER "*Loss*")
zq_vm_test(rates vm_faults_test FILTER "*Rate*")
zq_vm_test(wire vm_faults_test FILTER "*OnTheWire*:*Combination*")
zq_vm_test(roots vm_faults_test FILTER "*RootQdisc*")
zq_vm_test(races vm_faults_test FILTER "Race.*" REAL_TIME)
# Networks of all kinds. The first cells cover each topology once; the others take long.
zq_test(vm_places_test DIRS vm/places LINK zq_plan zq_agent)
add_test(NAME matrix.document COMMAND vm_places_test --gtest_filter=MatrixDocument.*)
add_dependencies(timed_tests vm_places_test)
set_tests_properties(matrix.document PROPERTIES LABELS timed  # the first part that builds the program
                     REQUIRED_FILES ${PROJECT_SOURCE_DIR}/docs/testing.md)
set(first_cells "Cell/*_Delay_BothEnds")
zq_vm_test(matrix_first vm_places_test FILTER ${first_cells})
zq_vm_test(matrix_others vm_places_test FILTER "-MatrixDocument.*:${first_cells}" TIMEOUT 3600)
zq_vm_test(matrix_5.10 vm_places_test FILTER ${first_cells} KERNEL 5.10)
zq_vm_test(matrix_6.12 vm_places_test FILTER "-MatrixDocument.*" TIMEOUT 3600 KERNEL 6.12)
zq_vm_test(agent agent_test FILTER "Survival.*:Command.*:ProcessSurvival.TheGuardian*" REAL_TIME)
zq_vm_test(connections_5.10 agent_test FILTER "SampledConnections.*" KERNEL 5.10)
# Alone in a fresh kernel: it looks for a module that any agent before it would have loaded.
zq_vm_test(describe agent_test FILTER Command.DescribesTheNode)
# Through the delay line.
zq_vm_test(delays_without_netem vm_faults_test FILTER "*Delay*:*Jitter*" WITHOUT sch_netem)
zq_vm_test(shaper_without_netem shaper_test FILTER "*Delay*" WITHOUT sch_netem)
zq_vm_test(gate_delays_without_netem delay_line_test FILTER "*GateDelay*" WITHOUT sch_netem)
