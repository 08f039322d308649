# scripts/test.d/fuzz runs these. The preset "fuzz" instruments them. In the preset "test" they can only replay their
# seeds, but need no second build of the libraries.
add_custom_target(fuzzers)

set(libfuzzer -fsanitize=fuzzer)
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)  # it has no such option, but can link the library
  execute_process(COMMAND clang-22 -print-resource-dir OUTPUT_VARIABLE clang_folder OUTPUT_STRIP_TRAILING_WHITESPACE)
  set(libfuzzer -L${clang_folder}/lib/linux -lclang_rt.fuzzer-${CMAKE_SYSTEM_PROCESSOR})
endif()

# zq_fuzzer(NAME LINK targets... [SOURCES files...]): of NAME.cpp, and files of programs that need more than it does.
function(zq_fuzzer name)
  cmake_parse_arguments(ARG "" "" "LINK;SOURCES" ${ARGN})
  list(TRANSFORM ARG_SOURCES PREPEND ${PROJECT_SOURCE_DIR}/)
  add_executable(fuzz_${name} ${name}.cpp ${ARG_SOURCES})
  target_link_libraries(fuzz_${name} PRIVATE ${ARG_LINK} ${libfuzzer})
  target_precompile_headers(fuzz_${name} REUSE_FROM zq_headers)
  set_target_properties(fuzz_${name} PROPERTIES OUTPUT_NAME ${name}
                        RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/fuzz)
  add_dependencies(fuzzers fuzz_${name})
endfunction()

zq_fuzzer(answers LINK zq_systems SOURCES agent/load/launched_tasks.cpp)
zq_fuzzer(expressions LINK zq_experiments)
zq_fuzzer(files LINK zq_experiments)
zq_fuzzer(gate LINK zq_dataplane)
zq_fuzzer(kubeconfig LINK zq_platforms)
zq_fuzzer(messages LINK zq_codec SOURCES results/store/message_json.cpp)
zq_fuzzer(packets LINK zq_dataplane SOURCES agent/paths/packet.cpp)
zq_fuzzer(recordings LINK zq_experiments)
zq_fuzzer(store LINK zq_results)
zq_fuzzer(streams LINK zq_query)
zq_fuzzer(system_files LINK zq_load zq_systems)
