#define _GNU_SOURCE
#include "remote.h"

#include "live.h"
#include "snapshot.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>

enum { VDSO_BYTES_MAX = 4 * PAGE };

/* Headers older than Linux 5.13 lack the request. */
enum { GET_RSEQ_CONFIGURATION = 0x420f, RSEQ_CS_OFFSET = 8, RSEQ_UNREGISTER = 1 };

bool attach(pid_t thread, long options) {
  int status;
  if (ptrace(PTRACE_SEIZE, thread, 0, options) < 0) return false;
  ptrace(PTRACE_INTERRUPT, thread, 0, 0);
  return waitpid(thread, &status, __WALL) == thread && WIFSTOPPED(status);
}

void detach(pid_t thread) { ptrace(PTRACE_DETACH, thread, 0, 0); }

struct rseq_configuration {
  long address;
  uint32_t size, signature, flags, padding;
};

static struct rseq_configuration rseq_of(pid_t thread) {
  struct rseq_configuration rseq = {.address = -1};
  syscall(SYS_ptrace, GET_RSEQ_CONFIGURATION, thread, sizeof rseq, &rseq);
  return rseq;
}

long rseq_address(pid_t thread) { return rseq_of(thread).address; }

static bool read_pages(pid_t thread, uint64_t address, void *to, size_t size) {
  char path[32];
  snprintf(path, sizeof path, "/proc/%d/mem", thread);
  int memory = open(path, O_RDONLY | O_CLOEXEC);
  bool is_read = memory >= 0 && pread(memory, to, size, (off_t)address) == (ssize_t)size;
  if (memory >= 0) close(memory);
  return is_read;
}

/* process_vm_readv is faster, but pins the pages. Since Linux 5.19, that copies each page that a fork has shared. */
bool read_memory(pid_t thread, uint64_t address, void *to, size_t size) {
  if (size >= PAGE) return read_pages(thread, address, to, size);
  struct iovec local = {to, size}, remote = {(void *)address, size};
  return process_vm_readv(thread, &local, 1, &remote, 1, 0) == (ssize_t)size;
}

bool write_memory(pid_t thread, uint64_t address, const void *from, size_t size) {
  struct iovec local = {(void *)from, size}, remote = {(void *)address, size};
  return process_vm_writev(thread, &local, 1, &remote, 1, 0) == (ssize_t)size;
}

bool copy_memory(pid_t process, uint64_t from, uint64_t to, uint64_t size) {
  static uint8_t pages[64 * PAGE];
  int memory = open(format("/proc/%d/mem", process), O_RDWR | O_CLOEXEC);
  bool ok = memory >= 0;
  for (uint64_t done = 0, part; ok && done < size; done += part) {
    part = size - done < sizeof pages ? size - done : sizeof pages;
    ok = pread(memory, pages, part, (off_t)(from + done)) == (ssize_t)part &&
         (write_memory(process, to + done, pages, part) || pwrite(memory, pages, part, (off_t)(to + done)) == (ssize_t)part);
  }
  if (memory >= 0) close(memory);
  return ok;
}

static uint64_t find_syscall_instruction(pid_t thread) {
  static uint8_t code[VDSO_BYTES_MAX];
  uint64_t size = 0, vdso = find_mapping(thread, "[vdso]", &size);
  if (size > sizeof code) size = sizeof code;
  uint8_t *found = vdso && read_memory(thread, vdso, code, size) ? memmem(code, size, "\x0f\x05", 2) : NULL;
  return found ? vdso + (uint64_t)(found - code) : 0;
}

/* Linux clears rseq_cs when a thread runs outside its restartable sequence, and would then not abort the sequence. */
static void save_sequence(struct remote *remote) {
  long address = rseq_address(remote->thread);
  if (address > 0 && read_memory(remote->thread, (uint64_t)address + RSEQ_CS_OFFSET, &remote->sequence, sizeof remote->sequence))
    remote->sequence_address = (uint64_t)address + RSEQ_CS_OFFSET;
}

bool remote_begin(struct remote *remote, pid_t thread) {
  *remote = (struct remote){.thread = thread, .syscall_instruction = find_syscall_instruction(thread)};
  if (!remote->syscall_instruction) return false;
  /* Only root may suspend a seccomp filter. Other users cannot checkpoint a process that has one. */
  bool is_attached = attach(thread, PTRACE_O_TRACESYSGOOD | PTRACE_O_SUSPEND_SECCOMP) || attach(thread, PTRACE_O_TRACESYSGOOD);
  uint64_t all = ~0ul; /* A signal that arrives during the calls must stay pending. */
  if (is_attached && ptrace(PTRACE_GETREGS, thread, 0, &remote->registers) == 0 && remote->registers.cs == USER_CODE_SEGMENT &&
      ptrace(PTRACE_GETSIGMASK, thread, sizeof remote->signal_mask, &remote->signal_mask) == 0 &&
      ptrace(PTRACE_SETSIGMASK, thread, sizeof all, &all) == 0) {
    save_sequence(remote);
    return true;
  }
  detach(thread);
  return false;
}

long remote_call(struct remote *remote, long number, const long arguments[6]) {
  struct user_regs_struct registers = remote->registers;
  registers.rip = remote->syscall_instruction;
  registers.rax = (uint64_t)number;
  registers.orig_rax = -1ul;
  registers.rdi = (uint64_t)arguments[0], registers.rsi = (uint64_t)arguments[1], registers.rdx = (uint64_t)arguments[2];
  registers.r10 = (uint64_t)arguments[3], registers.r8 = (uint64_t)arguments[4], registers.r9 = (uint64_t)arguments[5];
  if (ptrace(PTRACE_SETREGS, remote->thread, 0, &registers) < 0) return -errno;
  /* The thread stops at the call's entry and exit. Any other stop repeats its group stop. */
  for (int stops = 0; stops < 2;) {
    int status;
    if (ptrace(PTRACE_SYSCALL, remote->thread, 0, 0) < 0 || waitpid(remote->thread, &status, __WALL) != remote->thread || !WIFSTOPPED(status))
      return -ESRCH;
    stops += WSTOPSIG(status) == (SIGTRAP | 0x80);
  }
  return ptrace(PTRACE_GETREGS, remote->thread, 0, &registers) < 0 ? -errno : (long)registers.rax;
}

/* The space below the stack pointer is not an option: below a coroutine's small stack lies the program's data. */
long remote_argument(struct remote *remote, const void *data, size_t size) {
  if (!remote->scratch) {
    long page = REMOTE_CALL(remote, SYS_mmap, 0, PAGE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1);
    if (page < 0) return 0;
    remote->scratch = (uint64_t)page;
  }
  return size <= PAGE && write_memory(remote->thread, remote->scratch, data, size) ? (long)remote->scratch : 0;
}

long remote_open(struct remote *remote, const char *path, int flags) {
  long name = remote_argument(remote, path, strlen(path) + 1);
  return name ? REMOTE_CALL(remote, SYS_open, name, flags) : -ENOMEM;
}

void remote_end(struct remote *remote) {
  if (remote->scratch) REMOTE_CALL(remote, SYS_munmap, (long)remote->scratch, PAGE);
  if (remote->sequence) write_memory(remote->thread, remote->sequence_address, &remote->sequence, sizeof remote->sequence);
  ptrace(PTRACE_SETREGS, remote->thread, 0, &remote->registers);
  ptrace(PTRACE_SETSIGMASK, remote->thread, sizeof remote->signal_mask, &remote->signal_mask);
  detach(remote->thread);
}

struct unregistered_thread {
  pid_t thread;
  struct rseq_configuration rseq;
};

static LIST(struct unregistered_thread) unregistered;

/* Returns the number of failures. */
static int unregister_thread(pid_t thread) {
  struct remote remote;
  if (!remote_begin(&remote, thread)) return 1;
  struct rseq_configuration rseq = rseq_of(thread);
  long result = rseq.address > 0 ? REMOTE_CALL(&remote, SYS_rseq, rseq.address, rseq.size, RSEQ_UNREGISTER, rseq.signature) : 0;
  if (rseq.address > 0) *APPEND(unregistered) = (struct unregistered_thread){thread, rseq};
  remote_end(&remote);
  return result != 0;
}

bool rseq_unregister(pid_t process) { return each_thread_of(process, unregister_thread) == 0; }

bool rseq_register_again(void) {
  bool ok = true;
  EACH(saved, unregistered) {
    struct remote remote;
    ok = ok && remote_begin(&remote, saved->thread);
    if (!ok) break;
    ok = REMOTE_CALL(&remote, SYS_rseq, saved->rseq.address, saved->rseq.size, 0, saved->rseq.signature) == 0;
    remote_end(&remote);
  }
  CLEAR(unregistered);
  return ok;
}

/* The process is traced, and stopped right after the fork that created it. */
static void make_subreaper(pid_t process) {
  struct remote remote = {.thread = process};
  if (ptrace(PTRACE_GETREGS, process, 0, &remote.registers) < 0) return;
  remote.syscall_instruction = remote.registers.rip - 2;
  REMOTE_CALL(&remote, SYS_prctl, PR_SET_CHILD_SUBREAPER, 1);
  ptrace(PTRACE_SETREGS, process, 0, &remote.registers);
}

int watch_restore(pid_t criu) {
  int status;
  long options = PTRACE_O_TRACESYSGOOD | PTRACE_O_TRACEFORK | PTRACE_O_TRACEVFORK | PTRACE_O_TRACECLONE;
  if (waitpid(criu, &status, WUNTRACED) != criu || !WIFSTOPPED(status) || ptrace(PTRACE_SEIZE, criu, 0, options) < 0) return 126 << 8;
  kill(criu, SIGCONT);
  while (waitpid(criu, &status, __WALL) == criu && WIFSTOPPED(status)) {
    int event = status >> 16, signal = event ? 0 : WSTOPSIG(status);
    unsigned long child;
    bool has_forked = event == PTRACE_EVENT_FORK || event == PTRACE_EVENT_VFORK || event == PTRACE_EVENT_CLONE;
    if (has_forked && ptrace(PTRACE_GETEVENTMSG, criu, 0, &child) == 0 && waitpid((pid_t)child, NULL, __WALL) == (pid_t)child) {
      if (parent_of((pid_t)child) == getpid()) make_subreaper((pid_t)child);
      detach((pid_t)child);
    }
    ptrace(PTRACE_CONT, criu, 0, signal);
  }
  return status;
}
