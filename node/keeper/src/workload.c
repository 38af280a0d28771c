/* Parses a SPAWN request and starts its workload with a single vfork. mosd-keeper.c describes the payload. */
#define _GNU_SOURCE
#include "keeper.h"
#include "task_pid.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#define OOM_SCORE "500" /* out of 1000: the OOM killer adds half of total memory to the process's usage */

enum { FIXED_BYTES = 34, LIMIT_BYTES = 9, LIMITS_MAX = 16, SPARE_ARGUMENTS = 1 };

static char *next_string(char **cursor, char *end) {
  char *string = *cursor;
  char *terminator = string < end ? memchr(string, 0, (size_t)(end - string)) : NULL;
  if (!terminator) return NULL;
  *cursor = terminator + 1;
  return string;
}

/* Removes a variable from the workload's environment and returns its value, or NULL. The name includes the "=". */
static const char *extract_variable(struct spawn *spawn, const char *name) {
  size_t size = strlen(name);
  char **variable = spawn->environment;
  while (*variable && strncmp(*variable, name, size) != 0) variable++;
  if (!*variable) return NULL;
  const char *value = *variable + size;
  for (; *variable; variable++) variable[0] = variable[1];
  return value;
}

/* The uid and gid come from limits that only the daemon sets, so a job cannot choose a user through its environment. */
static void extract_identity(struct spawn *spawn) {
  for (uint32_t i = 0; i < spawn->limit_count; i++) {
    const uint8_t *limit = spawn->limits + (size_t)i * LIMIT_BYTES;
    if (limit[0] == LIMIT_USER) spawn->identity.user = (uid_t)get_u64(limit + 1);
    if (limit[0] == LIMIT_GROUP) spawn->identity.group = (gid_t)get_u64(limit + 1);
    spawn->identity.switches_user |= limit[0] == LIMIT_USER;
  }
  if (!spawn->identity.switches_user) return;
  spawn->identity.groups = extract_variable(spawn, "MOSEY_GROUPS=");
  spawn->session = extract_variable(spawn, "MOSEY_SESSION=");
}

bool spawn_parse(uint8_t *payload, size_t size, bool fill_vectors, struct spawn *spawn) {
  if (size < FIXED_BYTES) return false;
  *spawn = (struct spawn){
      .lease_boot_ns = get_u64(payload),
      .output_credit = get_u32(payload + 8),
      .control_credit = get_u32(payload + 12),
      .flags = payload[16],
      .nice = (int8_t)payload[17],
      .rows = get_u16(payload + 18),
      .columns = get_u16(payload + 20),
      .limit_count = get_u32(payload + 22),
      .argument_count = get_u32(payload + 26),
      .variable_count = get_u32(payload + 30),
      .limits = payload + FIXED_BYTES,
  };
  if (spawn->limit_count > LIMITS_MAX || spawn->argument_count == 0) return false;
  if (spawn->output_credit > CREDIT_BYTES_MAX || spawn->control_credit > CREDIT_BYTES_MAX) return false;
  /* Every string takes at least one byte, so the payload size bounds the counts. */
  size_t limit_bytes = (size_t)spawn->limit_count * LIMIT_BYTES;
  if (size - FIXED_BYTES < limit_bytes) return false;
  size_t text_bytes = size - FIXED_BYTES - limit_bytes;
  if (2 + (uint64_t)spawn->argument_count + spawn->variable_count > text_bytes) return false;

  char *cursor = (char *)payload + FIXED_BYTES + limit_bytes, *end = (char *)payload + size;
  spawn->cwd = next_string(&cursor, end);
  spawn->stdin_path = next_string(&cursor, end);
  if (!spawn->cwd || !spawn->stdin_path) return false;
  if (fill_vectors) {
    size_t pointers = SPARE_ARGUMENTS + (size_t)spawn->argument_count + 1 + spawn->variable_count + 1;
    char **vectors = calloc(pointers, sizeof *vectors);
    if (!vectors) return false;
    spawn->memory = vectors;
    spawn->arguments = vectors + SPARE_ARGUMENTS;
    spawn->environment = spawn->arguments + spawn->argument_count + 1;
  }
  for (uint32_t i = 0; i < spawn->argument_count + spawn->variable_count; i++) {
    char *string = next_string(&cursor, end);
    if (!string) {
      spawn_free(spawn);
      return false;
    }
    if (!fill_vectors) continue;
    if (i < spawn->argument_count)
      spawn->arguments[i] = string;
    else
      spawn->environment[i - spawn->argument_count] = string;
  }
  if (cursor == end) {
    if (!fill_vectors) return true;
    extract_identity(spawn);
    spawn->umask = extract_variable(spawn, "MOSEY_UMASK=");
    spawn->soft_limits = extract_variable(spawn, "MOSEY_LIMITS=");
    spawn->output = extract_variable(spawn, "MOSEY_STDOUT=");
    spawn->error = extract_variable(spawn, "MOSEY_STDERR=");
    spawn->cgroup = extract_variable(spawn, "MOSEY_CGROUP=");
    return true;
  }
  spawn_free(spawn);
  return false;
}

void spawn_free(struct spawn *spawn) {
  free(spawn->memory);
  spawn->memory = NULL;
}

static const char *search_path(const struct spawn *spawn) {
  for (char **variable = spawn->environment; *variable; variable++)
    if (strncmp(*variable, "PATH=", 5) == 0) return *variable + 5;
  return "/usr/local/bin:/usr/bin:/bin";
}

/* An invalid value is ignored. */
static void apply_umask(const char *text) {
  char *end;
  unsigned long mask = text ? strtoul(text, &end, 8) : 0;
  if (text && end != text && !*end && mask <= 0777) umask((mode_t)mask);
}

static void set_soft_limit(int resource, const char *text) {
  struct rlimit limit;
  char *end;
  rlim_t value = isdigit((unsigned char)*text) ? strtoull(text, &end, 10) : RLIM_INFINITY;
  if (value == RLIM_INFINITY ? strncmp(text, "unlimited", 9) != 0 : *end && *end != ' ') return;
  if (getrlimit(resource, &limit) < 0) return;
  limit.rlim_cur = value < limit.rlim_max ? value : limit.rlim_max;
  setrlimit(resource, &limit);
}

/* Applies a list such as "stack=8388608 core=0". Invalid entries are ignored. */
static void apply_soft_limits(const char *text) {
  static const struct {
    const char *name;
    int resource;
  } known[] = {{"cpu=", RLIMIT_CPU},   {"fsize=", RLIMIT_FSIZE},   {"data=", RLIMIT_DATA}, {"stack=", RLIMIT_STACK},
               {"core=", RLIMIT_CORE}, {"nofile=", RLIMIT_NOFILE}, {"as=", RLIMIT_AS}};
  while (text && *text) {
    for (size_t i = 0; i < sizeof known / sizeof *known; i++) {
      size_t size = strlen(known[i].name);
      if (strncmp(text, known[i].name, size) == 0) set_soft_limit(known[i].resource, text + size);
    }
    text += strcspn(text, " ");
    text += strspn(text, " ");
  }
}

/*
 * Redirects a stream directly to the pipe of a submitter on this machine. If the path cannot be opened, the output goes
 * through the warden.
 */
static void open_output(const char *path, int target) {
  int fd = path ? open(path, O_WRONLY | O_CLOEXEC) : -1;
  if (fd >= 0) dup2(fd, target);
}

/* Returns only on failure. A script without "#!" is run by the shell, as in execvp(3). */
static void execute_file(const struct spawn *spawn, const char *path) {
  execve(path, spawn->arguments, spawn->environment);
  if (errno != ENOEXEC) return;
  char **arguments = spawn->arguments - SPARE_ARGUMENTS;
  arguments[0] = (char *)"/bin/sh";
  arguments[1] = (char *)path;
  execve("/bin/sh", arguments, spawn->environment);
}

/* Searches the workload's PATH, not the keeper's. On failure, returns the most informative errno. */
static int execute(const struct spawn *spawn) {
  const char *name = spawn->arguments[0];
  if (strchr(name, '/') || !*name) {
    execute_file(spawn, name);
    return errno;
  }
  int error = ENOENT;
  const char *path_entry = search_path(spawn);
  while (true) {
    size_t size = strcspn(path_entry, ":");
    char path[PATH_MAX];
    int needed = size ? snprintf(path, sizeof path, "%.*s/%s", (int)size, path_entry, name)
                      : snprintf(path, sizeof path, "%s", name);
    if (needed < (int)sizeof path) {
      execute_file(spawn, path);
      if (errno == EACCES)
        error = EACCES; /* a later PATH entry may still have an executable file */
      else if (errno != ENOENT && errno != ENOTDIR)
        return errno;
    }
    if (!path_entry[size]) return error;
    path_entry += size + 1;
  }
}

static int fail_with(int stage, int error, volatile struct failure *failure) {
  failure->stage = stage;
  failure->error = error;
  return -1;
}

static int apply_limits(const struct spawn *spawn, volatile struct failure *failure) {
  for (uint32_t i = 0; i < spawn->limit_count; i++) {
    const uint8_t *limit = spawn->limits + (size_t)i * LIMIT_BYTES;
    if (limit[0] == LIMIT_USER || limit[0] == LIMIT_GROUP) continue;
    struct rlimit value = {.rlim_cur = get_u64(limit + 1), .rlim_max = get_u64(limit + 1)};
    if (setrlimit(limit[0], &value) < 0) return fail_with(STAGE_LIMIT, errno, failure);
  }
  return 0;
}

/* Best effort: errors are ignored. */
static void write_kernel_file(const char *path, const char *text) {
  int fd = open(path, O_WRONLY | O_CLOEXEC);
  if (fd < 0) return;
  ssize_t written = write(fd, text, strlen(text));
  (void)written;
  close(fd);
}

/* Makes the OOM killer prefer workloads over the machine's own processes. */
static void raise_oom_score(void) { write_kernel_file("/proc/self/oom_score_adj", OOM_SCORE); }

/* Must run before the workload allocates memory, so that all of its memory is charged to the cgroup. */
static void join_cgroup(const char *cgroup) {
  char path[PATH_MAX];
  if (cgroup && snprintf(path, sizeof path, "%s/cgroup.procs", cgroup) < (int)sizeof path) write_kernel_file(path, "0");
}

void workload_prepare(const struct spawn *spawn) {
  /*
   * A workload with a terminal stays in the warden's session, like a shell job. In a new session its process group
   * would be orphaned, and the kernel ignores terminal stop signals for such a group.
   */
  if (spawn->flags & SPAWN_TERMINAL)
    setpgid(0, 0);
  else
    setsid();
  if (spawn->nice) setpriority(PRIO_PROCESS, 0, spawn->nice);
  raise_oom_score();
}

/* Switches to the job's user before opening any path that the user has supplied. */
static int setup_and_exec(const struct spawn *spawn, const int fds[5], pid_t warden, volatile struct failure *failure) {
  bool has_terminal = spawn->flags & SPAWN_TERMINAL;
  join_cgroup(spawn->cgroup); /* a PAM module may have moved this process to another cgroup */
  int error = identity_switch(&spawn->identity);
  if (error) return fail_with(STAGE_USER, error, failure);
  prctl(PR_SET_PDEATHSIG, SIGKILL); /* set after the user switch, which clears it */
  if (getppid() != warden) return fail_with(STAGE_FORK, ESRCH, failure);
  if (*spawn->cwd && chdir(spawn->cwd) < 0) return fail_with(STAGE_CWD, errno, failure);
  int input = fds[0];
  if (input < 0) {
    /* O_NONBLOCK is set only during the open, so that a FIFO without a writer cannot block the warden. */
    input = open(*spawn->stdin_path ? spawn->stdin_path : "/dev/null", O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (input < 0) return fail_with(STAGE_STDIN, errno, failure);
    fcntl(input, F_SETFL, 0);
  }
  dup2(input, 0);
  for (int fd = 1; fd < 5; fd++)
    if (fds[fd] >= 0) dup2(fds[fd], fd);
  if (has_terminal && tcsetpgrp(0, getpid()) < 0) return fail_with(STAGE_STDIN, errno, failure);
  open_output(spawn->output, 1);
  open_output(spawn->error, 2);
  apply_umask(spawn->umask);
  apply_soft_limits(spawn->soft_limits);
  if (apply_limits(spawn, failure) < 0) return -1;
  signal(SIGPIPE, SIG_DFL);
  sigset_t none;
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, NULL);
  fill_in_task_pid(spawn->environment, getpid());
  return fail_with(STAGE_EXEC, execute(spawn), failure);
}

void workload_exec(const struct spawn *spawn, const int fds[5], pid_t warden, volatile struct failure *failure) {
  setup_and_exec(spawn, fds, warden, failure);
}

/* Until exec, the child shares the memory of the suspended warden, so it must change no state except child_failure. */
__attribute__((noinline)) pid_t workload_start(const struct spawn *spawn, const int fds[5], struct failure *failure) {
  volatile struct failure child_failure = {0};
  pid_t warden = getpid();
  pid_t pid = vfork();
  if (pid == 0) {
    workload_prepare(spawn);
    if (spawn->identity.switches_user) identity_detach_keyring();
    setup_and_exec(spawn, fds, warden, &child_failure);
    _exit(127);
  }
  if (pid < 0) {
    *failure = (struct failure){.stage = STAGE_FORK, .error = errno};
    return -1;
  }
  *failure = (struct failure){.stage = child_failure.stage, .error = child_failure.error};
  return pid;
}
