#define _GNU_SOURCE
#include "calls.h"

#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <sys/sysinfo.h>
#include <sys/time.h>
#include <sys/utsname.h>
#include <time.h>

/* Older headers lack these numbers, and glibc's structures differ from the kernel's. */
enum { GETRANDOM = 318, STATX = 332, FACCESSAT2 = 439 };
enum { STATX_BYTES = 256, SIGACTION_BYTES = 32, SIGSET_BYTES = 8, TERMIOS_BYTES = 36, SELECT_BITS_MAX = 1024 };

const struct vdso_call VDSO_CALLS[VDSO_CALL_COUNT] = {
    {"__vdso_clock_gettime", SYS_clock_gettime}, {"__vdso_clock_getres", SYS_clock_getres}, {"__vdso_gettimeofday", SYS_gettimeofday},
    {"__vdso_time", SYS_time},                   {"__vdso_getcpu", SYS_getcpu},             {"__vdso_getrandom", GETRANDOM}};

enum type { ABSENT, VALUE, DATA_DESCRIPTOR, WALL_CLOCK, NULL_POINTER, SHARED_WORD, STRING, FIXED, SIZED_BY_NEXT, POLL_ARRAY, DESCRIPTOR_SET };

struct argument {
  enum type type;
  enum direction direction;
  size_t size;
};

struct signature {
  bool is_listed, changes_signals;
  struct argument arguments[ARGUMENT_COUNT];
};

#define CALL(...) {true, false, {__VA_ARGS__}}
#define SIGNAL_CALL(...) {true, true, {__VA_ARGS__}}
#define NOTHING {ABSENT, UNCHANGED, 0}
#define V {VALUE, UNCHANGED, 0}
#define FILE_OR_PIPE {DATA_DESCRIPTOR, UNCHANGED, 0}
/* The home's CPU clocks do not advance during a visit. */
#define CLOCK {WALL_CLOCK, UNCHANGED, 0}
#define NONE {NULL_POINTER, UNCHANGED, 0}
#define FUTEX_WORD {SHARED_WORD, UNCHANGED, 0}
#define PATH {STRING, READ, 0}
#define IN(type) {FIXED, READ, sizeof(type)}
#define OUT(type) {FIXED, WRITTEN, sizeof(type)}
#define IN_OUT(type) {FIXED, UPDATED, sizeof(type)}
#define IN_DATA {SIZED_BY_NEXT, READ, 0}, V
#define OUT_DATA {SIZED_BY_NEXT, FILLED, 0}, V
#define POLL_FDS {POLL_ARRAY, UPDATED, 0}, V
#define FD_SETS V, {DESCRIPTOR_SET, UPDATED, 0}, {DESCRIPTOR_SET, UPDATED, 0}, {DESCRIPTOR_SET, UPDATED, 0}

/* A call belongs here only if it keeps no address after it has returned, and follows no pointer inside a buffer. */
static const struct signature SIGNATURES[] = {
    /* Data. */
    [SYS_read] = CALL(FILE_OR_PIPE, OUT_DATA),
    [SYS_write] = CALL(FILE_OR_PIPE, IN_DATA),
    [SYS_pread64] = CALL(FILE_OR_PIPE, OUT_DATA, V),
    [SYS_pwrite64] = CALL(FILE_OR_PIPE, IN_DATA, V),
    [SYS_getdents64] = CALL(FILE_OR_PIPE, OUT_DATA),
    [SYS_lseek] = CALL(FILE_OR_PIPE, V, V),
    [SYS_ftruncate] = CALL(V, V),
    [SYS_fsync] = CALL(V),
    [SYS_fdatasync] = CALL(V),
    [SYS_fadvise64] = CALL(V, V, V, V),
    [SYS_flock] = CALL(V, V),
    /* Descriptors. */
    [SYS_open] = CALL(PATH, V, V),
    [SYS_openat] = CALL(V, PATH, V, V),
    [SYS_close] = CALL(V),
    [SYS_dup] = CALL(V),
    [SYS_dup2] = CALL(V, V),
    [SYS_dup3] = CALL(V, V, V),
    [SYS_pipe] = CALL(OUT(int[2])),
    [SYS_pipe2] = CALL(OUT(int[2]), V),
    [SYS_poll] = CALL(POLL_FDS, V),
    [SYS_ppoll] = CALL(POLL_FDS, IN_OUT(struct timespec), NONE),
    [SYS_select] = CALL(FD_SETS, IN_OUT(struct timeval)),
    [SYS_pselect6] = CALL(FD_SETS, IN_OUT(struct timespec), NONE),
    [SYS_socket] = CALL(V, V, V),
    [SYS_connect] = CALL(V, IN_DATA),
    [SYS_shutdown] = CALL(V, V),
    [SYS_sendto] = CALL(V, IN_DATA, V, NONE),
    [SYS_recvfrom] = CALL(V, OUT_DATA, V, NONE, NONE),
    /* Names and attributes. */
    [SYS_stat] = CALL(PATH, OUT(struct stat)),
    [SYS_lstat] = CALL(PATH, OUT(struct stat)),
    [SYS_fstat] = CALL(V, OUT(struct stat)),
    [SYS_newfstatat] = CALL(V, PATH, OUT(struct stat), V),
    [STATX] = CALL(V, PATH, V, V, OUT(char[STATX_BYTES])),
    [SYS_statfs] = CALL(PATH, OUT(struct statfs)),
    [SYS_fstatfs] = CALL(V, OUT(struct statfs)),
    [SYS_access] = CALL(PATH, V),
    [SYS_faccessat] = CALL(V, PATH, V),
    [FACCESSAT2] = CALL(V, PATH, V, V),
    [SYS_readlink] = CALL(PATH, OUT_DATA),
    [SYS_readlinkat] = CALL(V, PATH, OUT_DATA),
    [SYS_getcwd] = CALL(OUT_DATA),
    [SYS_chdir] = CALL(PATH),
    [SYS_fchdir] = CALL(V),
    [SYS_mkdir] = CALL(PATH, V),
    [SYS_mkdirat] = CALL(V, PATH, V),
    [SYS_rmdir] = CALL(PATH),
    [SYS_unlink] = CALL(PATH),
    [SYS_unlinkat] = CALL(V, PATH, V),
    [SYS_rename] = CALL(PATH, PATH),
    [SYS_renameat] = CALL(V, PATH, V, PATH),
    [SYS_link] = CALL(PATH, PATH),
    [SYS_symlink] = CALL(PATH, PATH),
    [SYS_chmod] = CALL(PATH, V),
    [SYS_fchmod] = CALL(V, V),
    [SYS_fchown] = CALL(V, V, V),
    [SYS_utimensat] = CALL(V, PATH, IN(struct timespec[2]), V),
    [SYS_umask] = CALL(V),
    /* Time. */
    [SYS_clock_gettime] = CALL(CLOCK, OUT(struct timespec)),
    [SYS_clock_getres] = CALL(V, OUT(struct timespec)),
    [SYS_gettimeofday] = CALL(OUT(struct timeval), OUT(struct timezone)),
    [SYS_time] = CALL(OUT(time_t)),
    [SYS_nanosleep] = CALL(IN(struct timespec), OUT(struct timespec)),
    [SYS_clock_nanosleep] = CALL(CLOCK, V, IN(struct timespec), OUT(struct timespec)),
    [SYS_alarm] = CALL(V),
    /* The process and its machine. */
    [SYS_getppid] = CALL(NOTHING),
    [SYS_getuid] = CALL(NOTHING),
    [SYS_geteuid] = CALL(NOTHING),
    [SYS_getgid] = CALL(NOTHING),
    [SYS_getegid] = CALL(NOTHING),
    [SYS_uname] = CALL(OUT(struct utsname)),
    [SYS_sysinfo] = CALL(OUT(struct sysinfo)),
    [SYS_getcpu] = CALL(OUT(unsigned), OUT(unsigned)),
    [GETRANDOM] = CALL(OUT_DATA, V),
    [SYS_prlimit64] = CALL(V, V, NONE, OUT(struct rlimit)),
    [SYS_rt_sigaction] = SIGNAL_CALL(V, IN(char[SIGACTION_BYTES]), OUT(char[SIGACTION_BYTES]), V),
    [SYS_rt_sigprocmask] = SIGNAL_CALL(V, IN(char[SIGSET_BYTES]), OUT(char[SIGSET_BYTES]), V),
    [SYS_kill] = CALL(V, V),
    [SYS_tgkill] = CALL(V, V, V),
    [SYS_wait4] = CALL(V, OUT(int), V, OUT(struct rusage)),
    [SYS_exit_group] = CALL(V),
};

/* The calls whose second argument decides what the others are. */
static const struct {
  uint64_t number;
  uint32_t command;
  struct signature signature;
} COMMANDS[] = {
    {SYS_fcntl, F_DUPFD, CALL(V, V, V)},
    {SYS_fcntl, F_DUPFD_CLOEXEC, CALL(V, V, V)},
    {SYS_fcntl, F_GETFD, CALL(V, V)},
    {SYS_fcntl, F_SETFD, CALL(V, V, V)},
    {SYS_fcntl, F_GETFL, CALL(V, V)},
    {SYS_fcntl, F_SETFL, CALL(V, V, V)},
    {SYS_fcntl, F_GETLK, CALL(V, V, IN_OUT(struct flock))},
    {SYS_fcntl, F_SETLK, CALL(V, V, IN(struct flock))},
    {SYS_fcntl, F_SETLKW, CALL(V, V, IN(struct flock))},
    {SYS_ioctl, TCGETS, CALL(V, V, OUT(char[TERMIOS_BYTES]))},
    {SYS_ioctl, TIOCGWINSZ, CALL(V, V, OUT(struct winsize))},
    {SYS_ioctl, FIONBIO, CALL(V, V, IN(int))},
    {SYS_ioctl, FIOCLEX, CALL(V, V)},
    {SYS_ioctl, FIONCLEX, CALL(V, V)},
    {SYS_futex, FUTEX_WAKE, CALL(FUTEX_WORD, V, V)},
    {SYS_futex, FUTEX_WAIT, CALL(FUTEX_WORD, V, V, IN(struct timespec))},
    {SYS_futex, FUTEX_WAIT_BITSET, CALL(FUTEX_WORD, V, V, IN(struct timespec), NONE, V)},
    {SYS_futex, FUTEX_WAIT_BITSET | FUTEX_CLOCK_REALTIME, CALL(FUTEX_WORD, V, V, IN(struct timespec), NONE, V)},
};

static const struct signature *signature_of(const struct call *call) {
  /* With these flags, the result is not the number of bytes, or an interrupt would shorten the call. */
  if (call->number == SYS_recvfrom && call->arguments[3] & (MSG_TRUNC | MSG_WAITALL)) return NULL;
  if (call->number < LENGTH(SIGNATURES) && SIGNATURES[call->number].is_listed) return &SIGNATURES[call->number];
  for (size_t i = 0; i < LENGTH(COMMANDS); i++)
    if (COMMANDS[i].number == call->number && COMMANDS[i].command == (uint32_t)call->arguments[1]) return &COMMANDS[i].signature;
  return NULL;
}

bool call_takes_string(const struct call *call, size_t index) {
  const struct signature *signature = signature_of(call);
  return signature && signature->arguments[index].type == STRING && call->arguments[index];
}

bool is_home_only(const struct region *region) { return region->kind == KIND_HOME_ONLY && region->start != SCRATCH_START; }

static bool is_acceptable(const struct call *call, size_t index, enum type type, const struct space *space) {
  uint64_t value = call->arguments[index];
  switch (type) {
    case WALL_CLOCK: return (int)value >= 0 && (int)value != CLOCK_PROCESS_CPUTIME_ID && (int)value != CLOCK_THREAD_CPUTIME_ID;
    case NULL_POINTER: return value == 0;
    case SHARED_WORD: return space_is_all(space, value, value + sizeof(int), is_home_only);
    case STRING: return !value || (call->string_sizes[index] > 0 && call->string_sizes[index] <= PATH_MAX);
    case DESCRIPTOR_SET: return (uint32_t)call->arguments[0] <= SELECT_BITS_MAX;
    default: return true;
  }
}

static uint64_t size_of(const struct call *call, size_t index, struct argument argument) {
  switch (argument.type) {
    case STRING: return call->string_sizes[index];
    case SIZED_BY_NEXT: return call->arguments[index + 1];
    case POLL_ARRAY: return (uint32_t)call->arguments[index + 1] * sizeof(struct pollfd);
    case DESCRIPTOR_SET: return ((uint32_t)call->arguments[0] + 63ULL) / 64 * sizeof(uint64_t);
    default: return argument.size;
  }
}

bool call_plan(const struct call *call, const struct space *space, struct plan *plan) {
  const struct signature *signature = signature_of(call);
  if (!signature) return false;
  *plan = (struct plan){.transfers_data = signature->arguments[0].type == DATA_DESCRIPTOR, .changes_signals = signature->changes_signals};
  for (size_t i = 0, total = 0; i < ARGUMENT_COUNT && signature->arguments[i].type != ABSENT; plan->count = ++i) {
    struct argument argument = signature->arguments[i];
    uint64_t address = call->arguments[i], size = size_of(call, i, argument);
    if (!is_acceptable(call, i, argument.type, space)) return false;
    if (argument.direction == UNCHANGED || !address || space_is_all(space, address, address + MAX(size, 1u), is_home_only)) continue;
    if (size > CALL_DATA_BYTES_MAX || (total += size) > CALL_DATA_BYTES_MAX) return false;
    plan->buffers[i].direction = argument.direction;
    plan->buffers[i].size = size;
    plan->sent_bytes += is_sent(argument.direction) ? size : 0;
  }
  return true;
}

bool is_forwarded_mapping(uint64_t protection, uint64_t flags) {
  uint64_t type = flags & ~(uint64_t)(MAP_NORESERVE | MAP_POPULATE);
  return !(protection & ~(uint64_t)(PROT_READ | PROT_WRITE)) && (type == MAP_PRIVATE || type == MAP_SHARED || type == (MAP_SHARED | MAP_ANONYMOUS));
}

bool is_unmapped_by_deputy(const struct region *region) {
  return !(region->flags & FLAG_SPECIAL) && (region->origin == ORIGIN_FORWARDED || !is_private(region));
}

bool is_sent(enum direction direction) { return direction != UNCHANGED && direction != FILLED; }

size_t returned_bytes(const struct plan *plan, size_t index, int64_t result) {
  enum direction direction = plan->buffers[index].direction;
  if (direction == FILLED) return result < 0 ? 0 : MIN((size_t)result, plan->buffers[index].size);
  return direction == UPDATED || direction == WRITTEN ? plan->buffers[index].size : 0;
}

bool holds_robust_lock(const struct robust_list_head *head, uint64_t address) { return (uint64_t)head->list.next != address || head->list_op_pending; }
