// The `zonequake` command. All its code is in a library, so that CLI11 is compiled only once.
#include "controller/cli/command_line.h"

int main(int argc, char** argv) { return zq::run_command_line(argc, argv); }
