cmake_minimum_required(VERSION 4.4)
project(zonequake VERSION 0.4.0 LANGUAGES C CXX)

if(CMAKE_CXX_COMPILER_ID STREQUAL Clang)
  # clang would take the C++ library of Debian's older GCC.
  execute_process(COMMAND g++ -print-libgcc-file-name OUTPUT_VARIABLE libgcc COMMAND_ERROR_IS_FATAL ANY)
  cmake_path(GET libgcc PARENT_PATH gcc_folder)
  cmake_path(NORMAL_PATH gcc_folder)
  add_compile_options(--gcc-install-dir=${gcc_folder})
  add_link_options(--gcc-install-dir=${gcc_folder})
elseif(CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16 AND NOT CMAKE_CROSSCOMPILING)
  message(FATAL_ERROR "zonequake needs GCC 16 or later, but ${CMAKE_CXX_COMPILER} is ${CMAKE_CXX_COMPILER_VERSION}")
endif()

set(CMAKE_C_STANDARD 23)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
# CMake would choose -fPIC for libraries and -fPIE for programs, which could then not share a precompiled header.
add_compile_options(-fPIE -pthread)
if(NOT CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
  # Compute as on x86-64, where the tests run: char is signed, and a * b + c is rounded twice.
  add_compile_options(-fsigned-char -ffp-contract=off)
endif()
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE RelWithDebInfo)
endif()

set(ZQ_SANITIZE "" CACHE STRING "Sanitizers to build with, as -fsanitize= takes them")
option(ZQ_TESTS "Build the tests" ON)
set(ZQ_UNITY 8 CACHE STRING "How many files of a target to compile as one unit; ALL, or 0 for each by itself")
# A warning from a compiler that CI does not test must not stop a user's build.
string(REGEX MATCH "^GNU 16\\..* x86_64$" tested_compiler
       "${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION} ${CMAKE_SYSTEM_PROCESSOR}")
string(COMPARE NOTEQUAL "${tested_compiler}" "" tested_compiler)
option(ZQ_WERROR "Warnings are errors" ${tested_compiler})
option(ZQ_FUZZ "Build the fuzzers; needs clang's libFuzzer" OFF)

find_program(CCACHE ccache)
if(CCACHE)
  # Paths relative to the checkout, so that every checkout on a machine shares one cache. The sloppiness is what
  # ccache's manual requires for precompiled headers. ccache cannot tell which compiler `c++` is. It would precompile
  # the headers again in each checkout, and since g++ never writes the same bytes twice, every unit after them too.
  string(REPLACE GNU gcc compiler_type ${CMAKE_CXX_COMPILER_ID})
  string(TOLOWER ${compiler_type} compiler_type)
  set(CMAKE_CXX_COMPILER_LAUNCHER env CCACHE_BASEDIR=${PROJECT_SOURCE_DIR} CCACHE_NOHASHDIR=1
                                  CCACHE_COMPILERTYPE=${compiler_type} CCACHE_SLOPPINESS=pch_defines,time_macros
                                  ${CCACHE})
  add_compile_options("$<$<CXX_COMPILER_ID:Clang>:SHELL:-Xclang -fno-pch-timestamp>")
endif()
find_program(MOLD mold)
# mold 1.10 exports some of what tests/tsan/symbols.map hides, and Debian's cross compiler does not find it.
if(MOLD AND NOT ZQ_SANITIZE MATCHES thread AND NOT CMAKE_CROSSCOMPILING)
  add_link_options(-fuse-ld=mold)
endif()

find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)
find_package(Protobuf REQUIRED)
find_package(gRPC CONFIG REQUIRED)
find_package(fmt REQUIRED)
find_package(spdlog REQUIRED)
find_package(nlohmann_json REQUIRED)
find_package(tomlplusplus REQUIRED)
find_package(yaml-cpp REQUIRED)
find_package(OpenSSL REQUIRED)
find_package(absl REQUIRED)
find_package(Boost 1.81 CONFIG REQUIRED)
pkg_check_modules(NL REQUIRED IMPORTED_TARGET libnl-3.0 libnl-route-3.0)
pkg_check_modules(LIBBPF REQUIRED IMPORTED_TARGET libbpf)
pkg_check_modules(ELF REQUIRED IMPORTED_TARGET libelf)
pkg_check_modules(SQLITE REQUIRED IMPORTED_TARGET sqlite3)
pkg_check_modules(CURL REQUIRED IMPORTED_TARGET libcurl)
pkg_check_modules(MARIADB REQUIRED IMPORTED_TARGET libmariadb)
pkg_check_modules(PQ REQUIRED IMPORTED_TARGET libpq)
pkg_check_modules(SYSTEMD REQUIRED IMPORTED_TARGET libsystemd)
pkg_check_modules(ICAL REQUIRED IMPORTED_TARGET libical)
find_program(BPFTOOL bpftool HINTS /usr/sbin REQUIRED)
find_program(BPF_CLANG NAMES clang-19 clang REQUIRED)  # the kernels were tested with its code
find_program(GRPC_PLUGIN grpc_cpp_plugin REQUIRED)  # in a cross build, gRPC's own target is a foreign program

# What every target of ours is compiled with; third-party headers come in as SYSTEM.
add_library(zq_options INTERFACE)
target_include_directories(zq_options INTERFACE ${PROJECT_SOURCE_DIR})
target_compile_options(zq_options INTERFACE -Wall -Wextra -Wpedantic -Wshadow -Wconversion
                                            -Wsign-conversion -Wnon-virtual-dtor -Werror=unused-result
                                            $<$<CXX_COMPILER_ID:Clang>:-Wthread-safety>
                                            $<$<BOOL:${ZQ_WERROR}>:-Werror>)
# g++ warns falsely under optimisation about std::optional members (GCC bug 80635), and about the other
# member of a std::expected. Debian's Abseil includes <ciso646>, which has a #warning.
target_compile_options(zq_options INTERFACE
                       "$<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized;-Wno-free-nonheap-object;-Wno-cpp>")
# clang warns about the length of the embedded pages.
target_compile_options(zq_options INTERFACE $<$<CXX_COMPILER_ID:Clang>:-Wno-overlength-strings>)
# This warning is meant for headers, and g++ takes every file that a unit includes for one.
target_compile_options(zq_options INTERFACE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
# g++ otherwise collects garbage from 128 MB on, which costs a tenth of the build time and saves little memory.
target_compile_options(zq_options INTERFACE $<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-heapsize=1048576>)
target_compile_definitions(zq_options INTERFACE ZQ_VERSION="${PROJECT_VERSION}"
                                                SPDLOG_FMT_EXTERNAL SPDLOG_COMPILED_LIB)
# Generated code too: protobuf's classes have another layout under a sanitizer.
add_library(zq_sanitize INTERFACE)
if(ZQ_SANITIZE)
  target_compile_options(zq_sanitize INTERFACE -fsanitize=${ZQ_SANITIZE} -fno-omit-frame-pointer)
  target_link_options(zq_sanitize INTERFACE -fsanitize=${ZQ_SANITIZE})
  if(ZQ_SANITIZE MATCHES thread)
    add_library(zq_tsan OBJECT tests/tsan/runtime.cpp)
    target_compile_definitions(zq_tsan PRIVATE ZQ_BUILD_DIR="${PROJECT_BINARY_DIR}")
    target_link_libraries(zq_sanitize INTERFACE $<TARGET_OBJECTS:zq_tsan>)
    target_link_options(zq_sanitize INTERFACE LINKER:--version-script=${PROJECT_SOURCE_DIR}/tests/tsan/symbols.map)
  elseif(NOT ZQ_FUZZ)
    add_library(zq_asan OBJECT tests/asan/runtime.cpp)
    target_compile_definitions(zq_asan PRIVATE ZQ_BUILD_DIR="${PROJECT_BINARY_DIR}")
    target_link_libraries(zq_sanitize INTERFACE $<TARGET_OBJECTS:zq_asan>)
  endif()
endif()
target_link_libraries(zq_options INTERFACE zq_sanitize fmt::fmt)

# zq_precompiled_header(NAME headers...): a target that precompiles these headers and those that nearly every unit
# needs. zq_sources() uses the one that the variable ZQ_PRECOMPILED names.
function(zq_precompiled_header name)
  file(CONFIGURE OUTPUT ${name}.cpp CONTENT "")
  add_library(${name} OBJECT ${CMAKE_CURRENT_BINARY_DIR}/${name}.cpp)
  target_link_libraries(${name} PRIVATE zq_options zq_api)
  target_precompile_headers(${name} PRIVATE
    <algorithm> <atomic> <charconv> <chrono> <cmath> <condition_variable> <deque> <expected> <filesystem> <fstream> <functional>
    <future> <list> <map> <memory> <mutex> <numeric> <optional> <random> <ranges> <regex> <set> <span> <thread>
    <unordered_map> <variant> <fmt/format.h> <fmt/ranges.h> <nlohmann/json.hpp> <agent.pb.h> ${ARGN})
endfunction()

# zq_sources(TARGET [DIRS dir...] [FILES file...] [APART file...] [EXCEPT file...]): compiles FILES, and every .cpp
# below DIRS except main.cpp, in units of ZQ_UNITY files. Most of the compiler's time goes into headers and templates
# that the files share. File-local names must therefore be unique in their target, except in the files APART.
# CMake's own unity builds write absolute paths, with which no checkout finds in ccache what another has compiled.
function(zq_sources target)
  cmake_parse_arguments(ARG "" "" "DIRS;FILES;APART;EXCEPT" ${ARGN})
  set(sources "")
  foreach(dir IN LISTS ARG_DIRS)
    file(GLOB_RECURSE found CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} ${dir}/*.cpp)
    list(FILTER found EXCLUDE REGEX "/main\\.cpp$")
    list(APPEND sources ${found})
  endforeach()
  list(APPEND sources ${ARG_FILES})
  list(REMOVE_ITEM sources ${ARG_APART} ${ARG_EXCEPT})
  target_sources(${target} PRIVATE ${ARG_APART})
  target_precompile_headers(${target} REUSE_FROM ${ZQ_PRECOMPILED})
  if(NOT ZQ_UNITY)
    target_sources(${target} PRIVATE ${sources})
    return()
  endif()

  file(RELATIVE_PATH folder ${PROJECT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR})
  list(TRANSFORM sources REPLACE "(.+)" "#include \"${folder}/\\1\"\n")
  list(LENGTH sources count)
  string(REPLACE ALL ${count} files_per_unit ${ZQ_UNITY})
  math(EXPR last "${count} - 1")
  foreach(first RANGE 0 ${last} ${files_per_unit})
    list(SUBLIST sources ${first} ${files_per_unit} includes)
    list(JOIN includes "" text)
    set(unit ${CMAKE_CURRENT_BINARY_DIR}/${target}.${first}.cpp)
    file(CONFIGURE OUTPUT ${unit} CONTENT "${text}" @ONLY)
    target_sources(${target} PRIVATE ${unit})
  endforeach()
endfunction()

# zq_library(NAME sources... LINK targets...): a static library. The sources are the arguments of zq_sources().
function(zq_library name)
  cmake_parse_arguments(ARG "" "" "LINK" ${ARGN})
  add_library(${name} STATIC)
  zq_sources(${name} ${ARG_UNPARSED_ARGUMENTS})
  target_link_libraries(${name} PUBLIC zq_options ${ARG_LINK})
endfunction()

# zq_program(NAME sources... LINK targets...): the same for a program in the folder bin.
function(zq_program name)
  cmake_parse_arguments(ARG "" "" "LINK" ${ARGN})
  add_executable(${name})
  zq_sources(${name} ${ARG_UNPARSED_ARGUMENTS})
  target_link_libraries(${name} PRIVATE ${ARG_LINK})
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
  # Nodes, and containers that mount this machine's /usr, have only the C++ library of Debian's older GCC.
  if(NOT ZQ_SANITIZE)
    target_link_options(${name} PRIVATE -static-libstdc++)
  endif()
endfunction()

zq_precompiled_header(zq_headers)
set(ZQ_PRECOMPILED zq_headers)

add_subdirectory(agent)
add_subdirectory(experiments)
add_subdirectory(results)
add_subdirectory(controller)
include(scripts/package.d/cpack.cmake)
if(ZQ_TESTS)
  enable_testing()
  add_subdirectory(tests)
endif()
if(ZQ_FUZZ)
  add_subdirectory(tests/fuzz EXCLUDE_FROM_ALL)
endif()
