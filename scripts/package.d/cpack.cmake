# What is installed, and the two Debian packages of it that scripts/package makes.
install(TARGETS zonequake-agent zonequake-load RUNTIME DESTINATION bin COMPONENT agent)
install(FILES agent/package/zonequake-agent.service DESTINATION lib/systemd/system COMPONENT agent)
file(GLOB documents CONFIGURE_DEPENDS agent/*.md)
install(FILES ${documents} DESTINATION share/doc/zonequake-agent COMPONENT agent)

install(TARGETS zonequake RUNTIME DESTINATION bin COMPONENT controller)
foreach(folder catalogue clusters examples gamedays page recipes)
  install(DIRECTORY experiments/${folder} DESTINATION share/zonequake COMPONENT controller
          FILES_MATCHING PATTERN "*.toml")
endforeach()
# The README, and what it links to, where it does.
foreach(page README.md agent/README.md agent/deaths.md controller/systems/README.md experiments/README.md
             experiments/page/results.md results/comparison.schema.json results/run.schema.json
             scripts/README.md tests/README.md)
  cmake_path(GET page PARENT_PATH folder)
  install(FILES ${page} DESTINATION share/doc/zonequake/${folder} COMPONENT controller)
endforeach()
# For `zonequake fleet install`.
install(FILES ${PROJECT_BINARY_DIR}/packages/zonequake-agent.tar.gz DESTINATION share/zonequake
        COMPONENT controller)

foreach(package "agent=zonequake-agent" "controller=zonequake")
  string(REGEX REPLACE "=.*" "" component ${package})
  string(REGEX REPLACE ".*=" "" name ${package})
  install(FILES scripts/package.d/copyright DESTINATION share/doc/${name} COMPONENT ${component})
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
set(CPACK_DEBIAN_PACKAGE_SECTION admin)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
set(CPACK_INSTALL_DEFAULT_DIRECTORY_PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE
                                                WORLD_READ WORLD_EXECUTE)

set(CPACK_COMPONENT_AGENT_DESCRIPTION "chaos testing of clusters: the part on every node
Drops or impairs packets between the zones of a cluster while a controller
asks for it, observes the node, and heals it whatever dies.")
file(GLOB maintainer_scripts CONFIGURE_DEPENDS agent/package/debian/*)
set(CPACK_DEBIAN_AGENT_PACKAGE_CONTROL_EXTRA "${maintainer_scripts}")
set(CPACK_COMPONENT_CONTROLLER_DESCRIPTION "chaos testing of clusters along their zone borders
Cuts a real cluster along its zone borders, watches what masters, schedulers
and apps do from both sides of the cut, and says with evidence whether they
did what was predicted.")
set(CPACK_DEBIAN_CONTROLLER_PACKAGE_RECOMMENDS openssh-client)
# Its testbeds are clusters on this machine.
set(CPACK_DEBIAN_CONTROLLER_PACKAGE_SUGGESTS "zonequake-agent, iproute2")
include(CPack)
