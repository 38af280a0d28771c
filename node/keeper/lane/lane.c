/*
 * Runs batches of an array's tasks. A task that ends quickly and leaves no trace costs one record. Any other task is
 * promoted: it takes this process over, which then supervises it like a task that was started alone.
 *
 * The daemon sends lines of HEADER_BYTES, padded with spaces, on descriptor 3. Closing it ends the lane.
 *
 *   batch BYTES  is followed by NUL-terminated strings. Each task has its attempt, the number of its own variables, those
 *                variables, the number of its arguments (0: the lane's), and those arguments.
 *   recall       Start no further task of the batch, and promote the one that is running.
 *
 * The lane appends these records to its file "results", where they survive its death. It sends them on descriptor 4 when
 * the batch is over. OUT and ERR count the bytes of output that follow the line.
 *
 *   batch SERIAL                                   the lane's SERIALth batch begins
 *   start                                          the next task may be running
 *   unstarted                                      its program could not be executed after all
 *   done STATUS START_MS RUN_US CPU_US KIB OUT ERR it has exited with this code and peak memory
 *   promote START_MS EARLIER_CPU_US OUT ERR        it has taken over, and mosd-live.c describes the further replies
 *   end                                            the remaining tasks have not started, and the lane awaits a batch
 *
 * The tasks write to the warden's pipes. The lane reads those itself, while the warden has no credit to do so. A
 * promotion therefore needs no relay: the daemon grants the credit, and the task keeps its descriptors.
 *
 * After any error the lane just ends. The daemon then starts the task alone, which reports the error as usual.
 */
#define _GNU_SOURCE
#include "lane.h"
#include "../live/live.h"
#include "../src/task_pid.h"
#include "../view/view.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

enum {
  COMMAND_FD = 3,
  REPLY_FD = 4,
  ERROR_FD = 3, /* in a task's first process */
  HEADER_BYTES = 16,
  BATCH_BYTES_MAX = 256 << 10,
  CAPTURE_BYTES = 16 << 10,
  RECORD_BYTES_MAX = 2 * CAPTURE_BYTES + 256,
  RECORDS_BYTES_MAX = 512 << 10,
  SHORT_TASK_MS = 100, /* also ends a batch */
  GUARD_ARGUMENTS = 3,
};

/* How a task has left the lane. */
enum outcome { DONE, PROMOTED, FAILED };

static const struct lane *lane;
static char *working_directory, **common_variables;
static int results_fd, child_signals, mount_fd = -1;
static size_t title_size, records_size;
static char records[RECORDS_BYTES_MAX];
static bool is_promoted;

static struct capture {
  int read_fd; /* -1 if stderr is the same pipe as stdout */
  char path[32];
  size_t size;
  char bytes[CAPTURE_BYTES];
} captures[2];

static struct {
  int64_t cpu_us;
  long peak_kib;
} usage;

/* ---- records ---- */

static bool write_fully(int fd, const char *bytes, size_t size) {
  for (ssize_t written; size > 0; bytes += written, size -= (size_t)written)
    if ((written = write(fd, bytes, size)) <= 0) return false;
  return true;
}

static void add_bytes(const char *bytes, size_t size) {
  memcpy(records + records_size, bytes, size);
  records_size += size;
}

static void add_text(const char *text) { add_bytes(text, strlen(text)); }

static void add_with_output(const char *text) {
  add_text(format("%s %zu %zu\n", text, captures[0].size, captures[1].size));
  for (int i = 0; i < 2; i++) add_bytes(captures[i].bytes, captures[i].size);
}

static bool store_records(size_t offset) { return write_fully(results_fd, records + offset, records_size - offset); }

static bool store_text(const char *text) {
  size_t offset = records_size;
  add_text(text);
  bool is_stored = store_records(offset);
  if (!is_stored) records_size = offset;
  return is_stored;
}

/* ---- the daemon and the mount ---- */

static bool read_fully(char *bytes, size_t size) {
  for (ssize_t received; size > 0; bytes += received, size -= (size_t)received)
    if ((received = read(COMMAND_FD, bytes, size)) <= 0) return false;
  return true;
}

/* Returns the size of the next batch, or 0. Never reads ahead, because a promoted task's commands may follow. */
static size_t read_batch(char batch[BATCH_BYTES_MAX + 1]) {
  char header[HEADER_BYTES + 1] = "";
  size_t size = 0;
  while (sscanf(header, "batch %zu", &size) != 1) {
    struct pollfd polled[] = {{COMMAND_FD, POLLIN, 0}, {lane->wake_fd, POLLIN, 0}};
    if (poll(polled, LENGTH(polled), -1) < 0 || polled[1].revents || !read_fully(header, HEADER_BYTES)) return 0;
  }
  if (size > BATCH_BYTES_MAX || !read_fully(batch, size)) return 0;
  batch[size] = 0;
  return size;
}

static bool is_recalled(void) {
  struct pollfd polled[] = {{COMMAND_FD, POLLIN, 0}, {lane->wake_fd, POLLIN, 0}};
  return poll(polled, LENGTH(polled), 0) != 0;
}

/* The mount reads this from /proc at a task's first request, which is cheaper than a command for each task. */
static bool show_attempt(const char *attempt) {
  memset(lane->title, 0, title_size);
  return (size_t)snprintf(lane->title, title_size, "mosey-attempt=%s", attempt) < title_size;
}

static bool tell_mount(const char *command) {
  char text[COMMAND_BYTES];
  snprintf(text, sizeof text, "%s", command);
  return mount_fd < 0 || (ioctl(mount_fd, MOUNT_COMMAND, text) == 0 && !*text);
}

/* ---- one task ---- */

struct task {
  const char *attempt;
  LIST(char *) variables;
  LIST(char *) arguments; /* begins with GUARD_ARGUMENTS spare entries */
  int fds[4];             /* its streams, and the pipe for the errno of its exec */
  int64_t start_ms;
  struct lane_task process;
};

static char *next_string(char **cursor, const char *end) {
  char *string = *cursor;
  if (string < end) *cursor += strlen(string) + 1;
  return string;
}

static bool has_same_name(const char *variable, const char *other) { return strncmp(variable, other, strcspn(other, "=") + 1) == 0; }

static void parse_task(struct task *task, char **cursor, const char *end) {
  task->attempt = next_string(cursor, end);
  for (int count = atoi(next_string(cursor, end)); count > 0; count--) *APPEND(task->variables) = next_string(cursor, end);
  size_t own_count = task->variables.count;
  for (char **variable = common_variables; *variable; variable++) {
    size_t own = 0;
    while (own < own_count && !has_same_name(*variable, task->variables.items[own])) own++;
    if (own == own_count) *APPEND(task->variables) = *variable;
  }
  *APPEND(task->variables) = NULL;
  for (int i = 0; i < GUARD_ARGUMENTS; i++) *APPEND(task->arguments) = NULL;
  int count = atoi(next_string(cursor, end));
  for (char **argument = lane->argv; count == 0 && *argument; argument++) *APPEND(task->arguments) = *argument;
  for (; count > 0; count--) *APPEND(task->arguments) = next_string(cursor, end);
  *APPEND(task->arguments) = NULL;
}

static int open_output(int index) { return open(captures[captures[index].read_fd < 0 ? 0 : index].path, O_WRONLY | O_CLOEXEC); }

/* Each task opens the streams anew, so that it inherits no offset, flag or lock. */
static bool open_streams(struct task *task) {
  int errors[2];
  task->fds[0] = open(format("/proc/self/fd/%d", lane->streams[0]), O_RDONLY | O_CLOEXEC);
  for (int i = 0; i < 2; i++) task->fds[1 + i] = open_output(i), captures[i].size = 0;
  if (task->fds[0] < 0 || task->fds[1] < 0 || task->fds[2] < 0 || pipe2(errors, O_CLOEXEC) < 0) return false;
  task->process.error_fd = errors[0];
  task->fds[ERROR_FD] = errors[1];
  return true;
}

/* A script without "#!" is run by the shell, as in execvp(3). */
static void exec_without_guard(char *file, char **argv, char **variables) {
  sigset_t none;
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, NULL);
  fcntl(ERROR_FD, F_SETFD, FD_CLOEXEC);
  fill_in_task_pid(variables, getpid());
  execve(file, argv, variables);
  if (errno != ENOEXEC) return;
  argv[-1] = (char *)"/bin/sh", argv[0] = file;
  execve("/bin/sh", argv - 1, variables);
}

static _Noreturn void become_task(const struct task *task, char *file) {
  char **argv = task->arguments.items;
  limits_apply();
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  setsid();
  for (int fd = 0; fd <= ERROR_FD; fd++) dup2(task->fds[fd], fd);
  if (lane->guard) {
    argv[0] = (char *)lane->guard, argv[1] = (char *)"3", argv[2] = file;
    execve(lane->guard, argv, task->variables.items);
  } else {
    exec_without_guard(file, argv + GUARD_ARGUMENTS, task->variables.items);
  }
  int error = errno;
  _exit(write(ERROR_FD, &error, sizeof error) < 0 ? 126 : 127);
}

/* The exec of the guard cannot block, unlike that of a program on the mount. */
__attribute__((noinline)) static pid_t spawn(const struct task *task, char *file) {
  pid_t pid = lane->guard ? vfork() : fork();
  if (pid == 0) become_task(task, file);
  return pid;
}

static int64_t cpu_micros(const struct rusage *times) {
  return (times->ru_utime.tv_sec + times->ru_stime.tv_sec) * (int64_t)1000000 + times->ru_utime.tv_usec + times->ru_stime.tv_usec;
}

pid_t lane_reap(int *status) {
  struct rusage child;
  pid_t pid = wait4(-1, status, WNOHANG, &child);
  if (pid > 0) usage.cpu_us += cpu_micros(&child);
  if (pid > 0 && child.ru_maxrss > usage.peak_kib) usage.peak_kib = child.ru_maxrss;
  return pid;
}

/* Returns whether children remain. */
static bool reap_children(struct lane_task *process) {
  struct signalfd_siginfo info;
  int status;
  pid_t pid;
  if (read(child_signals, &info, sizeof info) < 0) return true;
  while ((pid = lane_reap(&status)) > 0)
    if (pid == process->pid) process->has_exited = true, process->status = status;
  return pid == 0;
}

/* Returns true at the end of the stream, which shows that no other process can write to it. */
static bool read_output(struct capture *capture) {
  ssize_t size = 0;
  while (capture->read_fd >= 0 && capture->size < CAPTURE_BYTES &&
         (size = read(capture->read_fd, capture->bytes + capture->size, CAPTURE_BYTES - capture->size)) > 0)
    capture->size += (size_t)size;
  return size == 0 && capture->size < CAPTURE_BYTES;
}

/* Returns true if the task and all its processes have exited in time. */
static bool await_exit(struct lane_task *process, int64_t start_ns) {
  while (true) {
    struct pollfd polled[] = {{captures[0].read_fd, POLLIN, 0}, {captures[1].read_fd, POLLIN, 0}, {child_signals, POLLIN, 0},
                              {COMMAND_FD, POLLIN, 0},          {lane->wake_fd, POLLIN, 0}};
    int64_t remaining_ms = SHORT_TASK_MS - (now_ns(CLOCK_MONOTONIC) - start_ns) / NANOS_PER_MILLI;
    poll(polled, LENGTH(polled), remaining_ms > 0 ? (int)remaining_ms : 0);
    bool has_children = !polled[2].revents || reap_children(process);
    if (process->has_exited) return !has_children;
    for (int i = 0; i < 2; i++)
      if (polled[i].revents && !read_output(&captures[i]) && captures[i].size == CAPTURE_BYTES) return false;
    if (remaining_ms <= 0 || polled[3].revents || polled[4].revents) return false;
  }
}

int lane_await_exec(const struct lane_task *task) {
  int error = 0;
  while (read(task->error_fd, &error, sizeof error) < 0 && errno == EINTR) continue;
  close(task->error_fd);
  return error;
}

/* The daemon explains a signal, which may come from the OOM killer. A shell reports it as an exit code. */
static bool has_exit_code(int status) { return WIFEXITED(status) && WEXITSTATUS(status) != 128 + SIGKILL; }

static bool has_left_nothing(struct task *task) {
  for (int fd = 1; fd < 3; fd++) close(task->fds[fd]), task->fds[fd] = -1;
  return read_output(&captures[0]) && read_output(&captures[1]) && !traces_exist();
}

static enum outcome run_task(struct task *task, char file[PATH_MAX], const char **found_name) {
  char **argv = task->arguments.items + GUARD_ARGUMENTS;
  const char *temporary = getenv("TMPDIR");
  if (lane->before_task) lane->before_task(argv);
  if (!show_attempt(task->attempt) || !*argv || (temporary && !make_temporary_directory(temporary))) return FAILED;
  if (!(*found_name && strcmp(*found_name, *argv) == 0) && find_program(*argv, file) != 0) return FAILED;
  *found_name = *argv;
  if (!open_streams(task) || !store_text("start\n")) return FAILED;
  usage.cpu_us = usage.peak_kib = 0;
  task->start_ms = now_ns(CLOCK_REALTIME) / NANOS_PER_MILLI;
  int64_t start_ns = now_ns(CLOCK_MONOTONIC);
  task->process.pid = spawn(task, file);
  close(task->fds[ERROR_FD]);
  bool has_exited = task->process.pid > 0 && await_exit(&task->process, start_ns);
  int64_t run_us = (now_ns(CLOCK_MONOTONIC) - start_ns) / 1000;
  if (task->process.pid > 0 && !(has_exited && has_exit_code(task->process.status) && has_left_nothing(task))) return PROMOTED;
  close(task->fds[0]);
  if (lane_await_exec(&task->process) != 0 || task->process.pid < 0) {
    store_text("unstarted\n");
    return FAILED;
  }
  size_t offset = records_size;
  add_with_output(format("done %d %lld %lld %lld %ld", WEXITSTATUS(task->process.status), (long long)task->start_ms, (long long)run_us,
                         (long long)usage.cpu_us, usage.peak_kib));
  return store_records(offset) ? DONE : FAILED;
}

static void promote(const struct task *task) {
  struct rusage self, children;
  close(lane->streams[0]);
  for (int fd = 0; fd < 3; fd++) lane->streams[fd] = task->fds[fd] < 0 ? open_output(fd - 1) : task->fds[fd];
  for (int i = 0; i < 2; i++) close(captures[i].read_fd);
  tell_mount("promote");
  getrusage(RUSAGE_SELF, &self);
  getrusage(RUSAGE_CHILDREN, &children);
  add_with_output(format("promote %lld %lld", (long long)task->start_ms, (long long)(cpu_micros(&self) + cpu_micros(&children) - usage.cpu_us)));
  is_promoted = true;
}

void lane_report_peak(void) {
  if (is_promoted) reply("peak %lld", usage.peak_kib * 1024LL);
}

/* ---- batches ---- */

/* One barrier on the mount, one walk to the working directory and one search for the program serve the whole batch. */
static enum outcome run_batch(char *cursor, const char *end, struct lane_task *promoted) {
  static unsigned serial;
  char file[PATH_MAX];
  const char *found_name = NULL;
  records_size = 0;
  if (ftruncate(results_fd, 0) < 0 || !store_text(format("batch %u\n", ++serial))) return FAILED;
  if (!show_attempt(cursor) || !tell_mount(format("batch %u", serial)) || chdir(working_directory) < 0 || traces_exist()) return FAILED;
  int64_t deadline_ns = now_ns(CLOCK_MONOTONIC) + (int64_t)SHORT_TASK_MS * NANOS_PER_MILLI;
  enum outcome outcome = DONE;
  for (bool continues = true; continues && cursor < end && !is_recalled();) {
    struct task task = {0};
    parse_task(&task, &cursor, end);
    outcome = run_task(&task, file, &found_name);
    if (outcome == PROMOTED) promote(&task), *promoted = task.process;
    CLEAR(task.variables);
    CLEAR(task.arguments);
    /* After a failure, the host may want to slow down. */
    continues = outcome == DONE && task.process.status == 0 && now_ns(CLOCK_MONOTONIC) < deadline_ns && records_size < RECORDS_BYTES_MAX - 2 * RECORD_BYTES_MAX;
  }
  return outcome;
}

void lane_drop_output(void) {
  int null = open("/dev/null", O_WRONLY | O_CLOEXEC);
  dup2(null, STDOUT_FILENO);
  dup2(null, STDERR_FILENO);
  close(null);
}

/* Fails if the set-up has printed a warning, which each task must get. */
static bool take_over_pipes(void) {
  struct stat pipes[2];
  for (int i = 0; i < 2; i++) {
    if (fstat(lane->streams[1 + i], &pipes[i]) < 0 || !S_ISFIFO(pipes[i].st_mode)) return false;
    bool is_shared = i == 1 && pipes[0].st_ino == pipes[1].st_ino;
    captures[i].read_fd = is_shared ? -1 : open(format("/proc/self/fd/%d", lane->streams[1 + i]), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    snprintf(captures[i].path, sizeof captures[i].path, "/proc/self/fd/%d", captures[i].read_fd);
    read_output(&captures[i]);
    if ((captures[i].read_fd < 0 && !is_shared) || captures[i].size > 0) return false;
    close(lane->streams[1 + i]);
  }
  lane_drop_output();
  return true;
}

static bool set_up(void) {
  static char task_pid[] = TASK_PID_PLACEHOLDER;
  sigset_t children;
  sigemptyset(&children);
  sigaddset(&children, SIGCHLD);
  if (getenv("SLURM_TASK_PID")) putenv(task_pid);
  common_variables = environ;
  title_size = strlen(lane->title);
  working_directory = getcwd(NULL, 0);
  child_signals = signalfd(-1, &children, SFD_CLOEXEC | SFD_NONBLOCK);
  results_fd = open(format("%s/results", lane->directory), O_WRONLY | O_CREAT | O_EXCL | O_APPEND | O_CLOEXEC, 0600);
  /* O_DSYNC tells the mount that this descriptor belongs to no attempt. */
  if (lane->export && (mount_fd = open(lane->export, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_DSYNC)) < 0) return false;
  return working_directory && child_signals >= 0 && results_fd >= 0 && take_over_pipes() && traces_begin(lane);
}

struct lane_task lane_run(const struct lane *options) {
  static char batch[BATCH_BYTES_MAX + 1];
  struct lane_task promoted = {0};
  lane = options;
  enum outcome outcome = set_up() ? DONE : FAILED;
  for (size_t size; outcome == DONE && (size = read_batch(batch)) > 0;) {
    outcome = run_batch(batch, batch + size, &promoted);
    if (outcome == DONE) add_text("end\n");
    if (!write_fully(REPLY_FD, records, records_size) && outcome == DONE) break;
  }
  if (!is_promoted) return promoted;
  close(results_fd);
  close(child_signals);
  close(mount_fd);
  traces_end();
  return promoted;
}
