find_package(SQLiteCpp REQUIRED)
zq_library(zq_judge DIRS verdict/expectations verdict/history FILES verdict/busy_machine.cpp
           LINK zq_experiments absl::flat_hash_map)
target_compile_options(zq_judge PRIVATE $<$<CONFIG:Release>:-O2>)  # its inner loops visit every sample
set_target_properties(zq_judge PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)  # the shared one was made with -O1
zq_library(zq_store DIRS records store traffic verdict/invariants verdict/proofs verdict/scope verdict/services
           verdict/workloads
           FILES verdict/experiment_checks.cpp verdict/run_result.cpp verdict/verdict.cpp
           LINK zq_codec zq_judge PkgConfig::SQLITE SQLiteCpp)
zq_library(zq_results DIRS answer compare diagnosis report LINK zq_store)
# A separate library, so that only the zonequake command links libpq.
zq_library(zq_server DIRS server LINK zq_results PkgConfig::PQ)

# The schema is plain SQL, one file a version, embedded in order of its number.
file(GLOB ZQ_MIGRATIONS CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/store/migrations/*.sql)
list(SORT ZQ_MIGRATIONS)
set(ZQ_MIGRATION_TEXTS "")
foreach(file IN LISTS ZQ_MIGRATIONS)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${file})
  file(READ ${file} text)
  string(APPEND ZQ_MIGRATION_TEXTS "    R\"zqsql(${text})zqsql\",\n")
endforeach()
configure_file(store/migrations.cpp.in ${CMAKE_CURRENT_BINARY_DIR}/migrations.cpp @ONLY)
target_sources(zq_store PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/migrations.cpp)

# The web pages are committed with their sources in report/web, so this build does not need Node.js.
foreach(page report site)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/report/web/${page}.html)
  file(READ report/web/${page}.html ZQ_PAGE_${page})
endforeach()
configure_file(report/html_template.cpp.in ${CMAKE_CURRENT_BINARY_DIR}/html_template.cpp @ONLY)
target_sources(zq_results PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/html_template.cpp)
