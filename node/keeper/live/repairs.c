/*
 * What CRIU leaves out for whoever has no rights. All processes are stopped when this is called. Written for x86-64:
 * on other processors no program is moved so.
 */
#define _GNU_SOURCE
#include "live.h"

#include <dirent.h>
#include <elf.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <sys/uio.h>
#include <sys/user.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum {
  RESTART_BLOCK = 516, /* the kernel's own mark of a call that only it can go on with */
  EPOLL_PWAIT2 = 441,
  PAGE = 4096,
  VDSO_BYTES_MAX = 4 * PAGE,
};

static bool hold(pid_t thread, long options) {
  int status;
  if (ptrace(PTRACE_SEIZE, thread, 0, options) < 0) return false;
  ptrace(PTRACE_INTERRUPT, thread, 0, 0);
  return waitpid(thread, &status, __WALL) == thread && WIFSTOPPED(status);
}

/* ---- waits ---- */

static bool is_wait(long call) {
  return call == SYS_nanosleep || call == SYS_clock_nanosleep || call == SYS_poll || call == SYS_futex || call == SYS_epoll_wait ||
         call == SYS_epoll_pwait || call == EPOLL_PWAIT2;
}

/*
 * CRIU interrupts whoever waits with a time limit: nanosleep, poll, a semaphore. So the thread is set back onto the
 * call that it is in, and begins it anew, here as there.
 */
int mend_wait(pid_t thread) {
  struct user_regs_struct registers;
  int mended = 0;
  if (hold(thread, 0) && ptrace(PTRACE_GETREGS, thread, 0, &registers) == 0) {
    long result = (long)registers.rax;
    if ((result == -EINTR || result == -RESTART_BLOCK) && is_wait((long)registers.orig_rax)) {
      registers.rax = registers.orig_rax;
      registers.rip -= 2; /* the length of `syscall` */
      registers.orig_rax = -1ul; /* in no call: the kernel is not to restart it as well */
      mended = ptrace(PTRACE_SETREGS, thread, 0, &registers) == 0;
    }
  }
  ptrace(PTRACE_DETACH, thread, 0, 0);
  return mended;
}

/* ---- calls made in another process ---- */

struct held {
  pid_t pid;
  struct user_regs_struct registers; /* as they were */
  uint64_t syscall;                  /* where it has such an instruction */
  uint64_t signals;
};

static long call_there(const struct held *held, long number, long a, long b, long c, long d, long e, long f) {
  struct user_regs_struct registers = held->registers;
  registers.rip = held->syscall;
  registers.rax = (uint64_t)number;
  registers.orig_rax = -1ul;
  registers.rdi = (uint64_t)a, registers.rsi = (uint64_t)b, registers.rdx = (uint64_t)c;
  registers.r10 = (uint64_t)d, registers.r8 = (uint64_t)e, registers.r9 = (uint64_t)f;
  if (ptrace(PTRACE_SETREGS, held->pid, 0, &registers) < 0) return -errno;
  for (int stops = 0; stops < 2;) { /* at its beginning and at its end */
    int status;
    if (ptrace(PTRACE_SYSCALL, held->pid, 0, 0) < 0 || waitpid(held->pid, &status, __WALL) != held->pid || !WIFSTOPPED(status))
      return -ESRCH;
    stops += WSTOPSIG(status) == (SIGTRAP | 0x80); /* else it is told of its stop again, and goes on waiting */
  }
  return ptrace(PTRACE_GETREGS, held->pid, 0, &registers) < 0 ? -errno : (long)registers.rax;
}

static bool read_there(pid_t pid, uint64_t from, void *to, size_t size) {
  struct iovec here = {to, size}, there = {(void *)from, size};
  return process_vm_readv(pid, &here, 1, &there, 1, 0) == (ssize_t)size;
}

/* A call that takes a name and flags. The name gets a page of its own: below a small stack lies the program's data. */
static long call_with_name(const struct held *held, long number, const char *name, long flags) {
  long page = call_there(held, SYS_mmap, 0, PAGE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (page < 0) return page;
  struct iovec here = {(void *)name, strlen(name) + 1}, there = {(void *)page, here.iov_len};
  long result = process_vm_writev(held->pid, &here, 1, &there, 1, 0) < 0 ? -errno : call_there(held, number, page, flags, 0, 0, 0, 0);
  call_there(held, SYS_munmap, page, PAGE, 0, 0, 0, 0);
  return result;
}

static bool begin_calls(struct held *held, uint64_t vdso, size_t vdso_bytes) {
  static uint8_t code[VDSO_BYTES_MAX];
  if (vdso_bytes > sizeof code) vdso_bytes = sizeof code;
  if (!vdso || !read_there(held->pid, vdso, code, vdso_bytes)) return false;
  uint8_t *found = memmem(code, vdso_bytes, "\x0f\x05", 2);
  if (!found) return false;
  held->syscall = vdso + (uint64_t)(found - code);
  uint64_t all = ~0ul; /* a signal that comes meanwhile has to wait, or it would be lost */
  /* Only root may set aside what filters its system calls; of others none is moved that has such a filter. */
  bool is_held = hold(held->pid, PTRACE_O_TRACESYSGOOD | PTRACE_O_SUSPEND_SECCOMP) || hold(held->pid, PTRACE_O_TRACESYSGOOD);
  if (is_held && ptrace(PTRACE_GETREGS, held->pid, 0, &held->registers) == 0 &&
      ptrace(PTRACE_GETSIGMASK, held->pid, sizeof held->signals, &held->signals) == 0 &&
      ptrace(PTRACE_SETSIGMASK, held->pid, sizeof all, &all) == 0)
    return true;
  ptrace(PTRACE_DETACH, held->pid, 0, 0);
  return false;
}

static void end_calls(const struct held *held) {
  ptrace(PTRACE_SETREGS, held->pid, 0, &held->registers);
  ptrace(PTRACE_SETSIGMASK, held->pid, sizeof held->signals, &held->signals);
  ptrace(PTRACE_DETACH, held->pid, 0, 0);
}

/* ---- orphans ---- */

/* A process that is held right behind a call is made to adopt what loses its parent below it. */
static void make_it_adopt(pid_t process) {
  struct held held = {.pid = process};
  if (ptrace(PTRACE_GETREGS, process, 0, &held.registers) < 0) return;
  held.syscall = held.registers.rip - 2;
  call_there(&held, SYS_prctl, PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0, 0);
  ptrace(PTRACE_SETREGS, process, 0, &held.registers);
}

int watch_restore(pid_t criu) {
  int status;
  long options = PTRACE_O_TRACESYSGOOD | PTRACE_O_TRACEFORK | PTRACE_O_TRACEVFORK | PTRACE_O_TRACECLONE;
  if (waitpid(criu, &status, WUNTRACED) != criu || !WIFSTOPPED(status) || ptrace(PTRACE_SEIZE, criu, 0, options) < 0) return 126 << 8;
  kill(criu, SIGCONT);
  while (waitpid(criu, &status, __WALL) == criu && WIFSTOPPED(status)) {
    int event = status >> 16, signal = event ? 0 : WSTOPSIG(status);
    unsigned long made;
    bool forks = event == PTRACE_EVENT_FORK || event == PTRACE_EVENT_VFORK || event == PTRACE_EVENT_CLONE;
    if (forks && ptrace(PTRACE_GETEVENTMSG, criu, 0, &made) == 0 && waitpid((pid_t)made, NULL, __WALL) == (pid_t)made) {
      if (parent_of((pid_t)made) == getpid()) make_it_adopt((pid_t)made);
      ptrace(PTRACE_DETACH, (pid_t)made, 0, 0);
    }
    ptrace(PTRACE_CONT, criu, 0, signal);
  }
  return status;
}

/* ---- mappings of files that have no name any more ---- */

struct mapping {
  uint64_t from, to, offset;
  char mode[5];
  unsigned long inode;
};

/* Puts memory of no file in the place of a private mapping, with the same contents. */
static bool take_into_memory(const struct held *held, const struct mapping *mapping) {
  size_t size = mapping->to - mapping->from;
  char path[64];
  snprintf(path, sizeof path, "/proc/%d/mem", held->pid);
  int memory = open(path, O_RDWR | O_CLOEXEC);
  uint8_t *copy = calloc(1, size);
  bool done = false;
  if (memory >= 0 && copy) {
    for (size_t at = 0; at < size; at += PAGE)
      if (pread(memory, copy + at, PAGE, (off_t)(mapping->from + at)) < 0) continue; /* beyond the file's end */
    int mode = (mapping->mode[0] == 'r' ? PROT_READ : 0) | (mapping->mode[1] == 'w' ? PROT_WRITE : 0) | (mapping->mode[2] == 'x' ? PROT_EXEC : 0);
    done = call_there(held, SYS_mmap, (long)mapping->from, (long)size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED, -1, 0) ==
               (long)mapping->from &&
           pwrite(memory, copy, size, (off_t)mapping->from) == (ssize_t)size &&
           call_there(held, SYS_mprotect, (long)mapping->from, (long)size, mode, 0, 0, 0) == 0;
  }
  if (memory >= 0) close(memory);
  free(copy);
  return done;
}

/* Writes shared memory to a file with a name, and has this process map that instead; the others find it there. */
static bool give_name(const struct held *held, const struct mapping *mapping) {
  size_t size = mapping->to - mapping->from;
  char name[64];
  snprintf(name, sizeof name, NAMED "/%lu", mapping->inode);
  mkdir(NAMED, 0700);
  int file = open(name, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  uint8_t *copy = malloc(size);
  bool written = file >= 0 && copy && read_there(held->pid, mapping->from, copy, size) &&
                 pwrite(file, copy, size, (off_t)mapping->offset) == (ssize_t)size;
  free(copy);
  if (file >= 0) close(file);
  long opened = written ? call_with_name(held, SYS_open, name, O_RDWR | O_CLOEXEC) : -1;
  if (opened < 0) return false;
  int mode = (mapping->mode[0] == 'r' ? PROT_READ : 0) | (mapping->mode[1] == 'w' ? PROT_WRITE : 0);
  long mapped = call_there(held, SYS_mmap, (long)mapping->from, (long)size, mode, MAP_SHARED | MAP_FIXED, opened, (long)mapping->offset);
  call_there(held, SYS_close, opened, 0, 0, 0, 0, 0);
  return mapped == (long)mapping->from;
}

bool carries;

static const char LIBRARY_LIST[] = "/etc/ld.so.cache";

/* What comes with the system, and may be another one there. What people put elsewhere is theirs to keep the same. */
bool is_of_system(const char *path) {
  return strncmp(path, "/usr/", 5) == 0 || strncmp(path, "/lib", 4) == 0 || strncmp(path, "/bin/", 5) == 0 || strcmp(path, LIBRARY_LIST) == 0;
}

/*
 * Whether a descriptor is one that the loader has while it maps a library. Other files of the system stay what they
 * are: they may be large, or grow, or be read by several processes in turns.
 */
static bool is_being_loaded(const char *link, unsigned flags) {
  char path[PATH_MAX], magic[SELFMAG];
  struct stat file;
  ssize_t size = readlink(link, path, sizeof path - 1);
  path[size > 0 ? size : 0] = 0;
  if ((flags & (O_ACCMODE | O_CLOEXEC | O_PATH)) != (O_RDONLY | O_CLOEXEC) || !is_of_system(path)) return false;
  int fd = stat(link, &file) == 0 && S_ISREG(file.st_mode) ? open(link, O_RDONLY | O_CLOEXEC) : -1;
  bool is_library = fd >= 0 && read(fd, magic, SELFMAG) == SELFMAG && memcmp(magic, ELFMAG, SELFMAG) == 0;
  if (fd >= 0) close(fd);
  return is_library || strcmp(path, LIBRARY_LIST) == 0;
}

/* Puts a copy in memory in the place of such a descriptor, read as far. */
static bool take_along(const struct held *held, int fd) {
  char link[64], copy_link[64], info[32], text[256];
  long long at = 0;
  unsigned flags = 0;
  snprintf(link, sizeof link, "/proc/%d/fd/%d", held->pid, fd);
  snprintf(info, sizeof info, "fdinfo/%d", fd);
  read_about(held->pid, info, text, sizeof text);
  if (sscanf(text, "pos: %lld flags: %o", &at, &flags) != 2 || !is_being_loaded(link, flags)) return false;
  long copy = call_with_name(held, SYS_memfd_create, "library", MFD_CLOEXEC);
  if (copy < 0) return false;
  snprintf(copy_link, sizeof copy_link, "/proc/%d/fd/%ld", held->pid, copy);
  bool taken = copy_file(link, copy_link) && call_there(held, SYS_lseek, copy, at, SEEK_SET, 0, 0, 0) == at &&
               call_there(held, SYS_dup3, copy, fd, O_CLOEXEC, 0, 0, 0) == fd;
  call_there(held, SYS_close, copy, 0, 0, 0, 0, 0);
  return taken;
}

static int take_open_libraries_along(const struct held *held) {
  char path[64];
  snprintf(path, sizeof path, "/proc/%d/fd", held->pid);
  DIR *files = opendir(path);
  int taken = 0;
  for (struct dirent *one; files && (one = readdir(files));)
    if (*one->d_name != '.') taken += take_along(held, atoi(one->d_name));
  if (files) closedir(files);
  return taken;
}

static bool has_lost_its_file(const struct mapping *mapping, const char *name) {
  if (carries && mapping->mode[3] == 'p' && is_of_system(name)) return true;
  const char *gone = strstr(name, " (deleted)");
  if (!gone || name[0] != '/') return false;
  if (mapping->mode[3] == 'p') return true;
  return strncmp(name, "/memfd:", 7) != 0 && strncmp(name, "/dev/zero", 9) != 0 && strncmp(name, "/SYSV", 5) != 0;
}

int mend_mappings(pid_t pid) {
  char path[64], *line = NULL;
  size_t line_size = 0, count = 0, capacity = 0;
  struct mapping *lost = NULL;
  uint64_t vdso = 0, vdso_end = 0;
  snprintf(path, sizeof path, "/proc/%d/maps", pid);
  FILE *maps = fopen(path, "re");
  while (maps && getline(&line, &line_size, maps) > 0) {
    struct mapping mapping;
    int at = 0;
    if (sscanf(line, "%lx-%lx %4s %lx %*s %lu %n", &mapping.from, &mapping.to, mapping.mode, &mapping.offset, &mapping.inode, &at) < 5) continue;
    line[strcspn(line, "\n")] = 0;
    if (strncmp(line + at, "[vdso]", 6) == 0) vdso = mapping.from, vdso_end = mapping.to;
    if (!has_lost_its_file(&mapping, line + at)) continue;
    if (count == capacity) {
      capacity = capacity ? capacity * 2 : 32;
      struct mapping *larger = realloc(lost, capacity * sizeof *larger);
      if (!larger) break;
      lost = larger;
    }
    lost[count++] = mapping;
  }
  if (maps) fclose(maps);
  free(line);
  int mended = 0;
  struct held held = {.pid = pid};
  if ((count || carries) && begin_calls(&held, vdso, vdso_end - vdso)) {
    for (size_t i = 0; i < count; i++) mended += lost[i].mode[3] == 'p' ? take_into_memory(&held, &lost[i]) : give_name(&held, &lost[i]);
    if (carries) mended += take_open_libraries_along(&held);
    end_calls(&held);
  }
  free(lost);
  return mended;
}

/* ---- timers ---- */

static long long number_behind(const char *text, const char *name, long long *second) {
  const char *at = strstr(text, name);
  long long first = 0;
  if (at) sscanf(at + strlen(name), second ? " (%lld, %lld)" : " %lld", &first, second);
  return first;
}

/* One that repeats, and has expired before it was dumped and read, comes back switched off. */
static bool stands_still(const char *text, struct itimerspec *again) {
  long long rest_ns = 0, every_ns = 0;
  long long rest = number_behind(text, "it_value:", &rest_ns), every = number_behind(text, "it_interval:", &every_ns);
  *again = (struct itimerspec){{every, every_ns}, {0, 1}};
  return number_behind(text, "ticks:", NULL) && !rest && !rest_ns && (every || every_ns);
}

int mend_timers(pid_t pid) {
  char path[96], target[64], text[1024];
  snprintf(path, sizeof path, "/proc/%d/fd", pid);
  DIR *files = opendir(path);
  int mended = 0, process = -1;
  for (struct dirent *one; files && (one = readdir(files));) {
    ssize_t size = readlinkat(dirfd(files), one->d_name, target, sizeof target - 1);
    target[size > 0 ? size : 0] = 0;
    if (strcmp(target, "anon_inode:[timerfd]") != 0) continue;
    snprintf(path, sizeof path, "fdinfo/%.16s", one->d_name);
    read_about(pid, path, text, sizeof text);
    struct itimerspec again;
    if (!stands_still(text, &again)) continue;
    if (process < 0) process = (int)syscall(SYS_pidfd_open, pid, 0);
    int timer = (int)syscall(SYS_pidfd_getfd, process, atoi(one->d_name), 0);
    if (timer >= 0 && timerfd_settime(timer, 0, &again, NULL) == 0) mended++;
    if (timer >= 0) close(timer);
  }
  if (process >= 0) close(process);
  if (files) closedir(files);
  return mended;
}
