# A cluster of our own that speaks the Mesos and Marathon interfaces and can be told to misbehave.
zq_library(zq_calibration DIRS scheduler mesos LINK zq_base zq_query zq_systems Boost::headers PkgConfig::CURL
           zookeeper_mt nlohmann_json::nlohmann_json)

# The program zq-calibration-NAME of each directory.
zq_program(zq-calibration-scheduler FILES scheduler/main.cpp LINK zq_calibration)
foreach(program master agent component)
  zq_program(zq-calibration-${program} DIRS ${program} FILES ${program}/main.cpp LINK zq_calibration)
endforeach()

zq_test(calibration_test DIRS unit LINK zq_calibration LABELS unit)
zq_test(calibration_live_test DIRS live LINK zq_calibration LABELS clusters TIMEOUT 180)
add_dependencies(calibration_live_test zonequake-load zq-calibration-master zq-calibration-agent zq-calibration-scheduler)
add_test(NAME calibration.group COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/group_test ${CMAKE_BINARY_DIR})
set_tests_properties(calibration.group PROPERTIES LABELS clusters TIMEOUT 1800 RUN_SERIAL ON)
