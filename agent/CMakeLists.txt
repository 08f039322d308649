zq_library(zq_base DIRS base os LINK OpenSSL::Crypto fmt::fmt spdlog::spdlog tl::expected Threads::Threads
           nlohmann_json::nlohmann_json Boost::headers absl::strings PkgConfig::CURL
           APART os/http_server.cpp)  # its headers are slow to compile

zq_library(zq_toml DIRS toml LINK zq_base tomlplusplus::tomlplusplus)
zq_library(zq_usage DIRS usage LINK fmt::fmt absl::strings)

# The interface between controller and agent.
add_library(zq_api STATIC api/agent.proto)
target_include_directories(zq_api SYSTEM PUBLIC ${CMAKE_CURRENT_BINARY_DIR} ${CMAKE_CURRENT_BINARY_DIR}/api)
target_link_libraries(zq_api PUBLIC gRPC::grpc++ protobuf::libprotobuf zq_sanitize)
protobuf_generate(TARGET zq_api LANGUAGE cpp IMPORT_DIRS ${CMAKE_CURRENT_SOURCE_DIR}/api
                  PROTOC_OUT_DIR ${CMAKE_CURRENT_BINARY_DIR})
protobuf_generate(TARGET zq_api LANGUAGE grpc GENERATE_EXTENSIONS .grpc.pb.h .grpc.pb.cc
                  PLUGIN "protoc-gen-grpc=\$<TARGET_FILE:gRPC::grpc_cpp_plugin>"
                  IMPORT_DIRS ${CMAKE_CURRENT_SOURCE_DIR}/api
                  PROTOC_OUT_DIR ${CMAKE_CURRENT_BINARY_DIR})
target_compile_options(zq_api PRIVATE -w)

add_subdirectory(dataplane)

zq_library(zq_probe DIRS probe LINK zq_base zq_codec nlohmann_json::nlohmann_json PkgConfig::CURL)
zq_library(zq_jq DIRS jq LINK zq_base zq_api jq)
zq_library(zq_codec DIRS api LINK zq_base zq_api)
zq_library(zq_agent DIRS paths processes session LINK zq_base zq_codec zq_dataplane zq_probe zq_toml
           nlohmann_json::nlohmann_json OpenSSL::Crypto PkgConfig::SYSTEMD)

add_executable(zonequake-agent main.cpp)
target_link_libraries(zonequake-agent PRIVATE zq_agent zq_usage)
set_target_properties(zonequake-agent PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)

# Only zonequake-load links database clients, so that none of their code runs with the agent's privileges.
zq_library(zq_load DIRS load LINK zq_jq zq_probe Boost::headers zookeeper_mt hiredis PkgConfig::PQ
           APART load/bulk.cpp)  # linux/tcp.h conflicts with Asio's netinet/tcp.h
add_executable(zonequake-load load/main.cpp)
target_link_libraries(zonequake-load PRIVATE zq_load)
target_link_options(zonequake-load PRIVATE -Wl,--as-needed)  # it does not use gRPC
set_target_properties(zonequake-load PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
