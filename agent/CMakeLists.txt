zq_library(zq_base DIRS base os
           APART os/http_server.cpp  # keeps Beast out of the agent
           LINK OpenSSL::Crypto spdlog::spdlog Threads::Threads nlohmann_json::nlohmann_json
                Boost::headers absl::strings PkgConfig::CURL zq_api)
zq_library(zq_toml DIRS toml LINK zq_base tomlplusplus::tomlplusplus)

# The interface between controller and agent.
add_library(zq_api STATIC api/agent.proto)
target_include_directories(zq_api SYSTEM PUBLIC ${CMAKE_CURRENT_BINARY_DIR} ${CMAKE_CURRENT_BINARY_DIR}/api)
target_link_libraries(zq_api PUBLIC gRPC::grpc++ protobuf::libprotobuf zq_sanitize)
protobuf_generate(TARGET zq_api LANGUAGE cpp IMPORT_DIRS ${CMAKE_CURRENT_SOURCE_DIR}/api
                  PROTOC_OUT_DIR ${CMAKE_CURRENT_BINARY_DIR})
protobuf_generate(TARGET zq_api LANGUAGE grpc GENERATE_EXTENSIONS .grpc.pb.h .grpc.pb.cc
                  PLUGIN "protoc-gen-grpc=${GRPC_PLUGIN}"
                  IMPORT_DIRS ${CMAKE_CURRENT_SOURCE_DIR}/api
                  PROTOC_OUT_DIR ${CMAKE_CURRENT_BINARY_DIR})
target_compile_options(zq_api PRIVATE -w)

add_subdirectory(dataplane)

zq_library(zq_query DIRS query LINK zq_base zq_codec nlohmann_json::nlohmann_json PkgConfig::CURL)
zq_library(zq_jq DIRS jq LINK zq_base zq_api jq)
zq_library(zq_codec DIRS api LINK zq_base zq_api)
zq_library(zq_agent DIRS connections logs paths processes session LINK zq_base zq_codec zq_dataplane zq_query zq_toml
           nlohmann_json::nlohmann_json OpenSSL::Crypto PkgConfig::SYSTEMD)

zq_program(zonequake-agent DIRS usage FILES main.cpp LINK zq_agent)

# Only zonequake-load links database clients, so that none of their code runs with the agent's privileges.
zq_library(zq_load DIRS load
           APART load/read_only/old_primary.cpp  # Asio takes long to compile
           LINK zq_jq zq_query zookeeper_mt hiredis wslay OpenSSL::SSL PkgConfig::MARIADB PkgConfig::PQ)
zq_program(zonequake-load FILES load/main.cpp LINK zq_load)
target_link_options(zonequake-load PRIVATE -Wl,--as-needed)  # it does not use gRPC
