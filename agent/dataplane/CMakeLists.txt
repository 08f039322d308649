# zq_bpf_skeleton(NAME SOURCE HEADERS files... [FLAGS flags...]): the source is compiled to BPF by clang and embedded as
# a skeleton header, NAME.skel.h. Its paths are relative to the checkout, so that ccache serves the units that include it.
function(zq_bpf_skeleton name source)
  cmake_parse_arguments(ARG "" "" "HEADERS;FLAGS" ${ARGN})
  set(stem ${CMAKE_CURRENT_BINARY_DIR}/${name})
  add_custom_command(
    OUTPUT ${name}.skel.h
    COMMAND ${BPF_CLANG} -O2 -g -target bpf -Wall -Werror ${ARG_FLAGS} -ffile-prefix-map=${PROJECT_SOURCE_DIR}=.
            -I${CMAKE_SYSROOT}/usr/include/${CMAKE_LIBRARY_ARCHITECTURE}
            -I${CMAKE_CURRENT_SOURCE_DIR} -I${PROJECT_SOURCE_DIR}
            -c ${CMAKE_CURRENT_SOURCE_DIR}/${source} -o ${stem}.bpf.o
    COMMAND ${BPFTOOL} gen skeleton ${stem}.bpf.o name ${name} > ${stem}.skel.h
    WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}
    DEPENDS ${source} ${ARG_HEADERS}
    VERBATIM)
endfunction()
file(GLOB gate_headers CONFIGURE_DEPENDS bpf/*.h)
list(APPEND gate_headers ${PROJECT_SOURCE_DIR}/agent/base/flow_hash.h)
zq_bpf_skeleton(gate bpf/gate.bpf.c HEADERS ${gate_headers})
zq_bpf_skeleton(older_gate bpf/gate.bpf.c HEADERS ${gate_headers} FLAGS -DZQ_OLDER_KERNEL)
add_custom_target(zq_gate_skeleton DEPENDS gate.skel.h older_gate.skel.h)

zq_library(zq_dataplane DIRS delay_line gate netlink queues reject LINK zq_base PkgConfig::NL PkgConfig::LIBBPF)
add_dependencies(zq_dataplane zq_gate_skeleton)
target_include_directories(zq_dataplane SYSTEM PRIVATE ${CMAKE_CURRENT_BINARY_DIR})
