// Runs a program of the controller's archive with the archive's own C library, wherever the archive was unpacked.
//
// An executable names its dynamic loader by an absolute path, so it cannot be moved together with the loader. This
// static program, installed as DIR/NAME, does the work of `DIR/lib/LOADER --library-path DIR/lib DIR/lib/NAME` instead.
// It maps the loader into its own process and does not call exec, so that the process keeps its name and
// /proc/self/exe. The programs use that path to find their files, to start themselves again and to write systemd units.
#include <elf.h>
#include <err.h>
#include <fcntl.h>
#include <limits.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

enum { kExitCannotRun = 126 };  // as in a shell

// Maps the segments of a position-independent ELF file, as the kernel would, and returns its header at its base
// address.
static const Elf64_Ehdr* map_loader(const char* path) {
  const int file = open(path, O_RDONLY);
  if (file < 0) err(kExitCannotRun, "cannot open %s", path);
  const size_t page = (size_t)getpagesize();
  const Elf64_Ehdr* const header = mmap(NULL, page, PROT_READ, MAP_PRIVATE, file, 0);
  if (header == MAP_FAILED) err(kExitCannotRun, "cannot map %s", path);
  const Elf64_Phdr* const first = (const Elf64_Phdr*)((const char*)header + header->e_phoff);
  const Elf64_Phdr* const end = first + header->e_phnum;
  size_t size = 0;
  for (const Elf64_Phdr* segment = first; segment < end; ++segment) {
    if (segment->p_type == PT_LOAD) size = segment->p_vaddr + segment->p_memsz;
  }
  // These zeroed pages remain where a segment is longer in memory than in the file.
  char* const base = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (base == MAP_FAILED) err(kExitCannotRun, "cannot map %s", path);
  for (const Elf64_Phdr* segment = first; segment < end; ++segment) {
    if (segment->p_type != PT_LOAD) continue;
    const int protection =
        PROT_READ | (segment->p_flags & PF_W ? PROT_WRITE : 0) | (segment->p_flags & PF_X ? PROT_EXEC : 0);
    char* const start = base + segment->p_vaddr;
    const size_t lead = segment->p_vaddr % page;
    if (mmap(start - lead, lead + segment->p_filesz, protection, MAP_PRIVATE | MAP_FIXED, file,
             (off_t)(segment->p_offset - lead)) == MAP_FAILED) {
      err(kExitCannotRun, "cannot map %s", path);
    }
    if (segment->p_memsz > segment->p_filesz) {
      // Zero the whole rest of the page, because the loader allocates from it.
      char* const rest = start + segment->p_filesz;
      memset(rest, 0, -(uintptr_t)rest % page);
    }
  }
  close(file);
  return (const Elf64_Ehdr*)base;
}

// Jumps to an ELF entry point, which expects the stack pointer at the argument count.
_Noreturn static void enter(uintptr_t entry, const uintptr_t* stack) {
#if defined(__x86_64__)
  __asm__ volatile("mov %1, %%rsp; jmp *%0" : : "r"(entry), "r"(stack) : "memory");
#elif defined(__aarch64__)
  __asm__ volatile("mov sp, %1; br %0" : : "r"(entry), "r"(stack) : "memory");
#else
#error "the controller's archive supports x86-64 and arm64"
#endif
  __builtin_unreachable();
}

int main(int argc, char** argv, char** environment) {
  static char folder[PATH_MAX], libraries[PATH_MAX + 8], loader_path[2 * PATH_MAX], program[2 * PATH_MAX];
  if (readlink("/proc/self/exe", folder, sizeof folder - 1) < 0) {
    errx(kExitCannotRun, "cannot find its own files: /proc/self/exe is missing; mount /proc");
  }
  char* const slash = strrchr(folder, '/');
  *slash = '\0';
  snprintf(libraries, sizeof libraries, "%s/lib", folder);
  snprintf(loader_path, sizeof loader_path, "%s/%s", libraries, LOADER);
  snprintf(program, sizeof program, "%s/%s", libraries, slash + 1);
  const Elf64_Ehdr* const loader = map_loader(loader_path);

  // The kernel's stack has the arguments, the environment and the auxiliary vector in a row. Describe the loader there.
  while (*environment != NULL) ++environment;
  Elf64_auxv_t* item = (Elf64_auxv_t*)(environment + 1);
  const uintptr_t entry = (uintptr_t)loader + loader->e_entry;
  for (; item->a_type != AT_NULL; ++item) {
    if (item->a_type == AT_PHDR) item->a_un.a_val = (uintptr_t)loader + loader->e_phoff;
    if (item->a_type == AT_PHNUM) item->a_un.a_val = loader->e_phnum;
    if (item->a_type == AT_ENTRY) item->a_un.a_val = entry;
  }
  // Copy that stack, with the loader's arguments in place of argv[0]. Options, unlike variables, do not reach children.
  const char* const prefix[] = {loader_path, "--library-path", libraries, "--argv0", argv[0], program};
  const size_t prefix_count = sizeof prefix / sizeof *prefix;
  const size_t rest_count = (size_t)((uintptr_t*)(item + 1) - (uintptr_t*)(argv + 1));
  _Alignas(16) uintptr_t stack[1 + prefix_count + rest_count];
  stack[0] = prefix_count + (size_t)argc - 1;
  memcpy(stack + 1, prefix, sizeof prefix);
  memcpy(stack + 1 + prefix_count, argv + 1, rest_count * sizeof *stack);
  enter(entry, stack);
}
