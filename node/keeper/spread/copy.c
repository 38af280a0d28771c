#define _GNU_SOURCE
#include "copy.h"

#include "pages.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

enum { SET_CPUID = 0x1012, PATH_OFFSET = 64, COPY_FILE = 0 };

/* Starts this program again, which is stopped before its first instruction. Signals for the slot's process group do not reach it. */
static bool start_process(struct tracee *tracee) {
  int gate[2];
  if (pipe2(gate, O_CLOEXEC) < 0) return false;
  pid_t child = fork();
  if (child == 0) {
    char byte;
    setpgid(0, 0);
    close(gate[1]);
    if (read(gate[0], &byte, 1) != 1) _exit(FAILURE_STATUS);
    close_from(0, -1);
    execl("/proc/self/exe", "mosd-spread", "copy", (char *)NULL);
    _exit(FAILURE_STATUS);
  }
  bool is_traced = child > 0 && ptrace(PTRACE_SEIZE, child, 0, PTRACE_O_EXITKILL | PTRACE_O_TRACESYSGOOD | PTRACE_O_TRACEEXEC) == 0 && write_all(gate[1], "", 1);
  close(gate[0]);
  close(gate[1]);
  tracee->id = MAX(child, 0);
  if (!is_traced) return false;
  for (enum stop stop = tracee_wait(tracee); stop == STOP_SIGNAL;) stop = tracee_resume(tracee, PTRACE_CONT, 0);
  return tracee_run_to(tracee, STOP_CALL_EXIT) && tracee_get_registers(tracee, &tracee->registers) && tracee_open_memory(tracee);
}

/* Leaves only one page, with a system call instruction. */
static bool empty_process(struct tracee *tracee) {
  static const uint64_t SYSCALL = 0x050f;
  tracee_set_mask(tracee, ALL_SIGNALS);
  tracee->syscall_address = tracee->registers.rip;
  ptrace(PTRACE_POKETEXT, tracee->id, tracee->syscall_address, SYSCALL);
  int flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED;
  if (INJECT(tracee, SYS_mmap, SCRATCH_START, PAGE_BYTES, PROT_READ | PROT_EXEC, flags, ~0ULL, 0) != SCRATCH_START) return false;
  ptrace(PTRACE_POKETEXT, tracee->id, SCRATCH_START, SYSCALL);
  tracee->syscall_address = SCRATCH_START;
  return INJECT(tracee, SYS_munmap, 0, SCRATCH_START) == 0 && INJECT(tracee, SYS_munmap, SCRATCH_START + PAGE_BYTES, ADDRESS_END - SCRATCH_START - PAGE_BYTES) == 0;
}

/* The copy keeps the last object open, because most files have several regions in a row. */
static bool open_object(struct copy *copy, uint32_t object) {
  char path[64];
  int file = object < copy->files.count ? copy->files.items[object] : -1;
  if (file < 0 || file == copy->open_file) return file >= 0;
  if (copy->open_file >= 0) INJECT(&copy->tracee, SYS_close, COPY_FILE);
  copy->open_file = -1;
  size_t size = (size_t)snprintf(path, sizeof path, "/proc/%d/fd/%d", getpid(), file) + 1;
  if (!tracee_write(&copy->tracee, SCRATCH_START + PATH_OFFSET, path, size) || INJECT(&copy->tracee, SYS_open, SCRATCH_START + PATH_OFFSET, O_RDONLY) != COPY_FILE) return false;
  copy->open_file = file;
  return true;
}

/* A constant file is mapped privately, because the kernel may refuse to share a sealed one. */
bool copy_map(struct copy *copy, const struct region *region) {
  if (region->kind == KIND_HOME_ONLY) return true;
  if (has_object(region) && !open_object(copy, region->object)) return false;
  int flags = MAP_PRIVATE | MAP_FIXED | MAP_NORESERVE | (has_object(region) ? 0 : MAP_ANONYMOUS);
  return INJECT(&copy->tracee, SYS_mmap, region->start, region->end - region->start, region->protection, flags, COPY_FILE, has_object(region) ? region->offset : 0) ==
         (int64_t)region->start;
}

/* New mappings go below the existing ones, as the kernel's would, and leave the stack room to grow. */
static uint64_t find_mapping_ceiling(const struct space *space) {
  uint64_t ceiling = ADDRESS_END;
  for (size_t i = 1; i < space->count; i++)
    if (space->items[i].flags & FLAG_STACK && !(space->items[i - 1].flags & FLAG_STACK)) ceiling = space->items[i - 1].end;
  return ceiling;
}

bool copy_create(struct copy *copy) {
  struct tracee *tracee = &copy->tracee;
  if (!start_process(tracee) || !empty_process(tracee)) return false;
  EACH(region, copy->space) {
    copy->next_mapping = MAX(copy->next_mapping, region->mapping + 1);
    if (!copy_map(copy, region)) return false;
  }
  copy->mapping_ceiling = find_mapping_ceiling(&copy->space);
  /* The home answers both instructions instead, but only some CPUs can trap cpuid. */
  INJECT(tracee, SYS_arch_prctl, SET_CPUID, 0);
  INJECT(tracee, SYS_prctl, PR_SET_TSC, PR_TSC_SIGSEGV);
  tracee->registers = copy->visit.state.registers;
  return vectors_write(tracee->id, &copy->visit.state.vectors);
}

bool copy_load_pages(struct copy *copy) {
  struct link *link = copy->link;
  bool is_written = true;
  enum frame_kind kind;
  link_send(link, FRAME_LOAD, NULL, 0);
  while ((kind = channel_receive(copy)) == FRAME_PAGES) {
    uint64_t address = *(uint64_t *)link->in.items, size = link->in.count - sizeof address;
    is_written = is_written && space_is_all(&copy->space, address, address + size, is_private) && tracee_write(&copy->tracee, address, link->in.items + sizeof address, size);
  }
  copy->is_dropped |= kind != FRAME_END;
  /* The home's kernel may have changed this area since the departure. */
  if (copy->visit.rseq_address) tracee_poke(&copy->tracee, copy->visit.rseq_address, copy->visit.rseq, sizeof copy->visit.rseq);
  return !copy->is_dropped && is_written && ((struct end *)link->in.items)->is_complete;
}

void copy_send_back(struct copy *copy, enum position position) {
  struct state state = copy->visit.state;
  size_t size = copy->space.count * sizeof(struct region);
  state.registers = copy->tracee.registers;
  state.position = position;
  state.region_count = (uint32_t)copy->space.count;
  if (!vectors_read(copy->tracee.id, &state.vectors)) {
    copy->reason = REASON_INSTRUCTION;
    return;
  }
  uint8_t *frame = link_queue(copy->link, FRAME_RETURN, sizeof state + size);
  memcpy(frame, &state, sizeof state);
  memcpy(frame + sizeof state, copy->space.items, size);
  pages_send(&copy->tracee, &copy->space, true, copy->link);
}

void copy_destroy(struct copy *copy) {
  struct tracee *tracee = &copy->tracee;
  tracee->on_tick = NULL;
  if (tracee->id && !tracee->is_dead) kill(tracee->id, SIGKILL);
  while (tracee->id && tracee_wait(tracee) != STOP_DEAD) {}
  tracee_close_memory(tracee);
  CLEAR(copy->space);
  CLEAR(copy->departure);
  CLEAR(copy->files);
}
