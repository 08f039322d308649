# Defines the installed files and the two Debian packages that scripts/package builds.
list(JOIN CMAKE_CROSSCOMPILING_EMULATOR " " emulator)  # runs our programs in a cross build
configure_file(${CMAKE_CURRENT_LIST_DIR}/target.in target @ONLY)

install(TARGETS zonequake-agent zonequake-load RUNTIME DESTINATION bin COMPONENT agent)
install(FILES agent/package/zonequake-agent.service DESTINATION lib/systemd/system COMPONENT agent)
install(FILES docs/install.md DESTINATION share/doc/zonequake-agent RENAME README.md COMPONENT agent)

install(TARGETS zonequake RUNTIME DESTINATION bin COMPONENT controller)
install(TARGETS zonequake-load RUNTIME DESTINATION lib/zonequake COMPONENT controller)  # for its own clients
foreach(folder catalogue clusters definitions examples failovers faults gamedays guide init libraries topologies)
  install(DIRECTORY experiments/${folder} DESTINATION share/zonequake COMPONENT controller
          FILES_MATCHING PATTERN "*.toml")
endforeach()
install(DIRECTORY experiments/providers experiments/recipes experiments/systems DESTINATION share/zonequake
        COMPONENT controller USE_SOURCE_PERMISSIONS)
install(FILES README.md DESTINATION share/doc/zonequake COMPONENT controller)
install(DIRECTORY docs DESTINATION share/doc/zonequake COMPONENT controller)
install(FILES results/comparison.schema.json results/run.schema.json DESTINATION share/doc/zonequake/results
        COMPONENT controller)

# zq_install_output(COMPONENT FILE PROGRAM ARGUMENTS): installs what one of our programs prints as FILE.
function(zq_install_output component file program arguments)
  cmake_path(GET file PARENT_PATH folder)
  set(output ${PROJECT_BINARY_DIR}/${file})
  install(CODE "file(MAKE_DIRECTORY \"${PROJECT_BINARY_DIR}/${folder}\")
                execute_process(COMMAND ${emulator} \"$<TARGET_FILE:${program}>\" ${arguments} OUTPUT_FILE \"${output}\"
                                COMMAND_ERROR_IS_FATAL ANY)" COMPONENT ${component})
  install(FILES ${output} DESTINATION ${folder} COMPONENT ${component})
endfunction()
zq_install_output(agent share/man/man8/zonequake-agent.8 zonequake-agent --man-page)
zq_install_output(controller share/bash-completion/completions/zonequake zonequake "completion bash")
zq_install_output(controller share/zsh/vendor-completions/_zonequake zonequake "completion zsh")
zq_install_output(controller share/fish/vendor_completions.d/zonequake.fish zonequake "completion fish")
set(man1 ${PROJECT_BINARY_DIR}/share/man/man1)
install(CODE "file(REMOVE_RECURSE \"${man1}\")
              execute_process(COMMAND ${emulator} \"$<TARGET_FILE:zonequake>\" man \"${man1}\" OUTPUT_QUIET
                              COMMAND_ERROR_IS_FATAL ANY)" COMPONENT controller)
install(DIRECTORY ${man1} DESTINATION share/man COMPONENT controller)

# For `zonequake agents install`.
install(FILES ${PROJECT_BINARY_DIR}/packages/zonequake-agent.tar.gz DESTINATION share/zonequake
        COMPONENT controller)

foreach(package "agent=zonequake-agent" "controller=zonequake")
  string(REGEX REPLACE "=.*" "" component ${package})
  string(REGEX REPLACE ".*=" "" name ${package})
  install(FILES CHANGELOG.md scripts/package.d/copyright DESTINATION share/doc/${name} COMPONENT ${component})
  install(DIRECTORY ${PROJECT_BINARY_DIR}/licences DESTINATION share/doc/${name} COMPONENT ${component} OPTIONAL)
  string(TOUPPER ${component} component)
  set(CPACK_DEBIAN_${component}_PACKAGE_NAME ${name})
endforeach()

set(CPACK_GENERATOR DEB)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_COMPONENTS_ALL agent controller)
set(CPACK_COMPONENTS_GROUPING IGNORE)
set(CPACK_PACKAGING_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)
set(CPACK_PACKAGE_DIRECTORY ${PROJECT_BINARY_DIR}/packages)
set(CPACK_PACKAGE_CONTACT "The zonequake developers <zonequake@localhost>")
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
if(CMAKE_SYSROOT)
  set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS_PRIVATE_DIRS ${CMAKE_SYSROOT}/usr/lib/${CMAKE_LIBRARY_ARCHITECTURE})
endif()
set(CPACK_DEBIAN_PACKAGE_SECTION admin)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
set(CPACK_INSTALL_DEFAULT_DIRECTORY_PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE
                                                WORLD_READ WORLD_EXECUTE)

set(CPACK_COMPONENT_AGENT_DESCRIPTION "chaos testing for multi-zone clusters (node agent)
Drops or impairs packets between the zones of a cluster at a controller's
request, queries the node, and heals it even if the controller or agent dies.")
file(GLOB maintainer_scripts CONFIGURE_DEPENDS agent/package/debian/*)
set(CPACK_DEBIAN_AGENT_PACKAGE_CONTROL_EXTRA "${maintainer_scripts}")
set(CPACK_COMPONENT_CONTROLLER_DESCRIPTION "chaos testing for multi-zone clusters (controller)
Partitions a real cluster between its zones, observes masters, schedulers
and apps on both sides of the partition, and reports with evidence whether
they behaved as expected.")
set(CPACK_DEBIAN_CONTROLLER_PACKAGE_CONTROL_EXTRA "${CMAKE_CURRENT_LIST_DIR}/prerm;${CMAKE_CURRENT_LIST_DIR}/postrm")
set(CPACK_DEBIAN_CONTROLLER_PACKAGE_RECOMMENDS openssh-client)
# Needed for testbeds, which are clusters on the controller's machine.
set(CPACK_DEBIAN_CONTROLLER_PACKAGE_SUGGESTS "zonequake-agent, iproute2, e2fsprogs")
include(CPack)
