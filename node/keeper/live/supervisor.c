/*
 * The supervisor is PID 1 of the job's namespaces. It sets up the mounts, starts or restores the job, and executes the
 * daemon's commands, which arrive on descriptor 3, one per line:
 *
 *   save       Stop the job, write an image and kill the job. Reply "saved" and exit with status 85.
 *   save PATH  Like save, but write only the changes since the base image at PATH.
 *   keep       Stop the job and write an image. Reply "kept", and resume the job once the reply has been read.
 *   carry      Include the system's libraries and programs in the next image, for a node that has other builds.
 *   hold       Let the next save keep the job stopped instead of killing it, and reply "held". A job whose ports or
 *              named pipes the restored copy needs is still killed.
 *   resume     Continue a job that is held or staged.
 *   echo N     Reply with the same line, which proves that the warden has handled all earlier frames.
 *   locks      Let the next save migrate the job's locks on its home's files.
 *
 * If stdin is a pipe, the supervisor sends "input" once the job is stopped, and the daemon answers "all" when no more
 * input is in flight. If save or keep is refused, the reply is "unable REASON" and the job continues unaffected.
 */
#define _GNU_SOURCE
#include "../view/view.h"
#include "live.h"
#include "snapshot.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum {
  COMMAND_FD = 3,
  COMMAND_LINE_BYTES = PATH_MAX + 32,
  FIRST_FREE_FD = 10,
  FIRST_PID_MIN = 1000,
  PID_STRIDE = 211, /* a prime, like the two below, so that consecutive tasks never get the same first PID */
  PID_RANGE_SMALL = 15013,
  PID_RANGE_LARGE = 2000003,
  INPUT_TIMEOUT_MS = 5000,
  MIGRATION_OUTPUT_TIMEOUT_MS = 10000,
  OUTPUT_TIMEOUT_MS = 500, /* bounds the downtime while the home is not accepting output */
};

static const struct options *options;
static int outer_fd;
static int command_fd = COMMAND_FD; /* -1 after end of file */
static int streams[3];
static char stream_names[3][64];
static pid_t guard_pid; /* the root of the dumped process tree */
static int64_t started_ns;

static void report_exit(int status) {
  struct message message = {JOB_EXITED, status};
  while (send(outer_fd, &message, sizeof message, MSG_NOSIGNAL) < 0 && errno == EINTR) continue;
}

static _Noreturn void report_and_exit(int exit_code) {
  report_exit(exit_code << 8);
  _exit(0);
}

/* ---- namespace setup ---- */

static bool bind_file(const char *from, const char *to) {
  int fd = open(to, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600); /* opening /dev/ptmx would allocate a terminal */
  if (fd >= 0) close(fd);
  return mount(from, to, NULL, MS_BIND, NULL) == 0;
}

static bool bind_directory(const char *from, const char *to) {
  mkdir(to, 0700);
  return mount(from, to, NULL, MS_BIND, NULL) == 0;
}

/* CRIU cannot dump a file that was opened in another mount namespace. Pipes belong to none and need no reopening. */
static bool reopen_stream(int stream) {
  char fd_path[32], path[PATH_MAX];
  snprintf(fd_path, sizeof fd_path, "/proc/self/fd/%d", streams[stream]);
  ssize_t size = readlink(fd_path, path, sizeof path - 1);
  path[size > 0 ? size : 0] = 0;
  if (*path != '/') return true;
  int flags = fcntl(streams[stream], F_GETFL),
      reopened = open(stream == 0 && options->input_file ? STDIN_PATH : path, (flags & (O_ACCMODE | O_APPEND)) | O_CLOEXEC | O_NOCTTY);
  if (reopened < 0) return false;
  lseek(reopened, lseek(streams[stream], 0, SEEK_CUR), SEEK_SET);
  dup3(reopened, streams[stream], O_CLOEXEC);
  close(reopened);
  return true;
}

/* CRIU caches its kernel feature checks, which take longer than a dump. The cache must be on a tmpfs. */
static int open_criu_cache(void) {
  char path[64];
  struct stat info;
  snprintf(path, sizeof path, HOST_CACHE_DIR, getuid());
  mkdir(path, 0700);
  int cache = open(path, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
  if (cache < 0 || (fstat(cache, &info) == 0 && info.st_uid == getuid() && !(info.st_mode & 022))) return cache;
  close(cache); /* owned or writable by another user */
  return -1;
}

/* Returns an error message, or NULL on success. */
static const char *setup_mounts(void) {
  /* As a slave, the job sees what the machine mounts later. Automounts depend on that. */
  if (mount("none", "/", NULL, MS_REC | MS_SLAVE, NULL) < 0) return errno_message("cannot mount in a user namespace", errno);
  if (mount("proc", "/proc", "proc", MS_NOSUID | MS_NODEV | MS_NOEXEC, NULL) < 0) return "cannot mount a private /proc for the job";
  /* The host's terminals belong to a group that is not mapped here. On failure the job can still run without any. */
  if (mount("devpts", "/dev/pts", "devpts", MS_NOSUID | MS_NOEXEC, "newinstance,ptmxmode=0666,mode=0620") == 0) bind_file("/dev/pts/ptmx", "/dev/ptmx");
  /* The cache is opened first, because the new tmpfs hides it. */
  int cache = open_criu_cache();
  if (mount("tmpfs", SHM_DIR, "tmpfs", MS_NOSUID | MS_NODEV, "mode=1777") < 0) return "cannot mount a private " SHM_DIR " for the job";
  if (mkdir(INTERNAL_DIR, 0700) < 0) return "cannot create " INTERNAL_DIR;
  cover_ssh_config(INTERNAL_DIR);
  char fd_path[64];
  snprintf(fd_path, sizeof fd_path, "/proc/self/fd/%d", cache);
  if (cache >= 0) bind_directory(fd_path, CRIU_CACHE_DIR);
  if (cache >= 0) close(cache);
  if (options->private_dir) mkdir(options->private_dir, 0700);
  if (options->private_dir && !bind_directory(options->private_dir, PRIVATE_DIR))
    return format("cannot bind-mount the job's directory %s", options->private_dir);
  if (options->input_file && !bind_file(options->input_file, STDIN_PATH))
    return format("cannot bind-mount the job's stdin file %s", options->input_file);
  for (int i = 0; i < 3; i++)
    if (!reopen_stream(i)) return "cannot reopen the job's stdin, stdout or stderr";
  return NULL;
}

static const char *set_last_pid(pid_t pid) { return write_text("/proc/sys/kernel/ns_last_pid", format("%d", pid)) ? NULL : "cannot set the job's PIDs through /proc/sys/kernel/ns_last_pid"; }

/*
 * Programs name temporary files and seed random numbers with their PID, so jobs must not all start from the same one.
 * The first PID is derived from the task's id: the tasks of an array, and consecutive jobs, get different ones.
 */
static pid_t first_pid(void) {
  const char *id = getenv("MOSEY_JOB"), *task = getenv("MOSEY_TASK"), *number = id ? strrchr(id, '.') : NULL;
  uint64_t base = number ? 0 : (uint64_t)now_ns(CLOCK_REALTIME);
  for (const char *cursor = id; number && cursor < (task ? number + strlen(number) : number); cursor++)
    base = (base ^ (unsigned char)*cursor) * 0x100000001b3u;
  uint64_t index = task ? strtoull(task, NULL, 10) : number ? strtoull(number + 1, NULL, 10) : 0;
  int pid_max = 0;
  FILE *limit = fopen("/proc/sys/kernel/pid_max", "re");
  if (limit && fscanf(limit, "%d", &pid_max) != 1) pid_max = 0;
  if (limit) fclose(limit);
  uint64_t range = pid_max > 2 * PID_RANGE_LARGE ? PID_RANGE_LARGE : PID_RANGE_SMALL;
  return FIRST_PID_MIN + (pid_t)((base % range + index % range * PID_STRIDE) % range);
}

/* ---- starting the job ---- */

static int check_program(const char *path) {
  struct stat file;
  if (stat(path, &file) < 0) return errno;
  return S_ISREG(file.st_mode) && access(path, X_OK) == 0 ? 0 : EACCES;
}

int find_program(const char *name, char *path) {
  if (strchr(name, '/')) {
    snprintf(path, PATH_MAX, "%s", name);
    return check_program(path);
  }
  int error = ENOENT;
  const char *path_entry = getenv("PATH");
  if (!path_entry) path_entry = "/usr/local/bin:/usr/bin:/bin";
  while (*name) {
    size_t size = strcspn(path_entry, ":");
    snprintf(path, PATH_MAX, "%.*s%s%s", (int)size, path_entry, size ? "/" : "", name);
    int result = check_program(path);
    if (result == 0) return 0;
    if (result == EACCES) error = EACCES;
    if (!path_entry[size]) break;
    path_entry += size + 1;
  }
  return error;
}

/* Translates a host path inside the job's private directory to its node-independent path under PRIVATE_DIR. */
static char *translate_path(char *path) {
  size_t size = options->private_dir ? strlen(options->private_dir) : 0;
  char *name = NULL;
  bool is_private = size && strncmp(path, options->private_dir, size) == 0 && (!path[size] || path[size] == '/');
  return is_private && asprintf(&name, "%s%s", PRIVATE_DIR, path + size) > 0 ? name : path;
}

static void use_private_dir(void) {
  char *directory = translate_path(options->directory);
  const char *chosen = getenv("TMPDIR");
  if (directory != options->directory && chdir(directory) == 0) setenv("PWD", directory, 1);
  if (access(PRIVATE_DIR "/tmp", X_OK) == 0) setenv("TMPDIR", PRIVATE_DIR "/tmp", !chosen || !*chosen);
  if (getenv("MOSEY_STEP_DIR") && access(PRIVATE_DIR, W_OK) == 0) {
    setenv("MOSEY_STEP_DIR", PRIVATE_DIR, 1);
    setenv("MOSEY_STEP_LIVE", "1", 1);
  }
}

/* Waits for the program's exec, because the job cannot be checkpointed before that. Returns 0 or an errno. */
static int start_job(void) {
  char file[PATH_MAX], number[16];
  int error_pipe[2], count = 0;
  if (!copy_file(options->guard, GUARD_PATH)) return EIO;
  use_private_dir();
  for (; options->argv[count]; count++) options->argv[count] = translate_path(options->argv[count]);
  int error = find_program(options->argv[0], file);
  if (error) return error;
  if (pipe(error_pipe) < 0) return errno;
  fcntl(error_pipe[0], F_SETFD, FD_CLOEXEC);
  snprintf(number, sizeof number, "%d", error_pipe[1]);
  char **argv = calloc((size_t)count + 4, sizeof *argv);
  argv[0] = (char *)GUARD_PATH, argv[1] = number, argv[2] = file;
  memcpy(argv + 3, options->argv, (size_t)count * sizeof *argv);
  guard_pid = fork();
  if (guard_pid == 0) {
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    setsid(); /* CRIU requires the root of the dumped tree to lead a session */
    for (int fd = 0; fd < 3; fd++) dup2(streams[fd], fd);
    unsetenv("MOSEY_FENCE"); /* only the outer process keeps this node's marker, because the job may migrate */
    execv(GUARD_PATH, argv);
    error = errno;
    if (write(error_pipe[1], &error, sizeof error) < 0) _exit(126);
    _exit(127);
  }
  close(error_pipe[1]);
  free(argv);
  error = 0;
  while (read(error_pipe[0], &error, sizeof error) < 0 && errno == EINTR) continue;
  close(error_pipe[0]);
  return guard_pid < 0 ? EAGAIN : error;
}

/* ---- commands ---- */

/* Reads one command line. Returns false on timeout or end of file. */
static bool next_command(char command[COMMAND_LINE_BYTES], int timeout_ms) {
  static char text[2 * COMMAND_LINE_BYTES];
  static size_t buffered;
  while (true) {
    char *end = memchr(text, '\n', buffered);
    if (end) {
      *end = 0;
      snprintf(command, COMMAND_LINE_BYTES, "%.*s", COMMAND_LINE_BYTES - 1, text);
      buffered -= (size_t)(end + 1 - text);
      memmove(text, end + 1, buffered);
      if (!starts_with(command, "echo ")) return true;
      reply("%s", command);
      continue;
    }
    struct pollfd polled = {command_fd, POLLIN, 0};
    if (poll(&polled, 1, timeout_ms) <= 0) return false;
    ssize_t received = read(command_fd, text + buffered, sizeof text - buffered);
    if (received <= 0) {
      command_fd = -1;
      return false;
    }
    buffered += (size_t)received;
  }
}

/* Without this command, the job never runs here again. */
static void await_resume(void) {
  char command[COMMAND_LINE_BYTES];
  while (!next_command(command, -1) || strcmp(command, "resume") != 0)
    if (command_fd < 0) _exit(0);
}

static const char *restore_job(struct image *image) {
  int inherited[3];
  announce_hold();
  for (int i = 0; i < 3; i++) inherited[i] = fcntl(streams[i], F_DUPFD, FIRST_FREE_FD);
  const char *reason = image_restore(options, image, inherited, &guard_pid);
  for (int i = 0; i < 3; i++) close(inherited[i]);
  if (!reason && !restore_unread_input(options->source, streams[0])) reason = "cannot restore the job's unread stdin";
  /* CRIU has run with the lowest PIDs, which the job never has: after a wrap-around the kernel starts at 300. */
  if (!reason) reason = set_last_pid(image->last_pid);
  if (!reason && options->is_staged) {
    reply("staged");
    await_resume();
  }
  if (!reason) reason = locks_adopt(options, &image->is_stale);
  if (reason) return reason;
  image_delete(options);
  resume_all(&image->stopped);
  return NULL;
}

/* Waits for the daemon to confirm that all input sent so far is in the stdin pipe. */
static bool await_input_flushed(void) {
  char command[COMMAND_LINE_BYTES];
  if (!*stream_names[0]) return true;
  fcntl(streams[0], F_SETPIPE_SZ, PIPE_BYTES);
  reply("input");
  return next_command(command, INPUT_TIMEOUT_MS) && strcmp(command, "all") == 0;
}

/* Only pipes count. On a regular file, FIONREAD would report data that other processes have appended. */
static int unread_bytes(int stream) {
  int unread = 0;
  if (*stream_names[stream]) ioctl(streams[stream], FIONREAD, &unread);
  return unread;
}

/* Waits until the output pipes are empty, so that the daemon knows which output precedes the checkpoint. */
static bool await_output_drained(int timeout_ms) {
  for (int waited = 0; waited < timeout_ms; waited++) {
    if (unread_bytes(1) + unread_bytes(2) == 0) return true;
    usleep(1000);
  }
  return false;
}

static void kill_all(void) {
  kill(-1, SIGKILL);
  while (waitpid(-1, NULL, 0) > 0 || errno == EINTR) continue;
}

static void checkpoint_job(struct image_request request, bool may_hold) {
  struct image image = {.started_ns = started_ns};
  struct snapshot snapshot = {0};
  memcpy(image.streams, stream_names, sizeof stream_names);
  const char *reason = prepare_checkpoint(options, request.includes_locks, &image.stopped, &snapshot);
  bool holds = !reason && may_hold && request.kills_job && !has_exclusive_endpoint(&snapshot);
  if (holds) request.kills_job = false;
  if (!reason && !request.kills_job && !await_output_drained(holds ? MIGRATION_OUTPUT_TIMEOUT_MS : OUTPUT_TIMEOUT_MS))
    reason = "the home node is not accepting the job's output right now";
  if (!reason && !await_input_flushed()) reason = "the job's stdin is still being transferred";
  if (!reason) reason = image_write(options, guard_pid, &image, &snapshot, request, *stream_names[0] ? streams[0] : -1);
  snapshot_free(&snapshot);
  if (!reason && request.kills_job) {
    kill_all();
    reason = image_move_private_dir(options);
    reply(reason ? "lost %s" : "saved", reason);
    report_and_exit(reason ? STATUS_FAILED : STATUS_SAVED);
  }
  if (reason) {
    reply("unable %s", reason);
  } else if (holds) {
    reply("held");
    await_resume();
  } else {
    /* The daemon counts all output before this reply as part of the image, so later output must not overtake it. */
    reply("kept");
    await_replies_read();
  }
  if (request.includes_locks) mount_command(options->export, "stay");
  resume_all(&image.stopped);
}

static void handle_commands(void) {
  static bool includes_libraries, includes_locks, may_hold;
  char command[COMMAND_LINE_BYTES];
  while (next_command(command, 0)) {
    bool saves = strncmp(command, "save", 4) == 0;
    if (strcmp(command, "carry") == 0) includes_libraries = true;
    if (strcmp(command, "hold") == 0) may_hold = true;
    if (strcmp(command, "locks") == 0) includes_locks = options->export;
    if (!saves && strcmp(command, "keep") != 0) continue;
    checkpoint_job((struct image_request){saves, includes_libraries, saves && includes_locks, saves && command[4] == ' ' ? command + 5 : NULL}, may_hold);
    includes_libraries = includes_locks = may_hold = false;
  }
}

/* Returns the guard's first child, which leads its own session, or 0 if there is none. */
static pid_t program_pid(void) {
  char path[64];
  int pid = 0;
  snprintf(path, sizeof path, "/proc/%d/task/%d/children", guard_pid, guard_pid);
  FILE *file = fopen(path, "re");
  if (file && fscanf(file, "%d", &pid) != 1) pid = 0;
  if (file) fclose(file);
  return pid;
}

static void forward_signal(void) {
  struct message message;
  ssize_t size = recv(outer_fd, &message, sizeof message, MSG_DONTWAIT);
  if (size == 0) _exit(0);
  if (size != sizeof message || message.type != FORWARD_SIGNAL) return;
  pid_t pid = program_pid();
  if (pid > 1 && kill(-pid, message.value) < 0) kill(pid, message.value);
}

/* A process's nice value counts only within its session's autogroup. The group's value counts against the daemon. */
static void set_autogroup_nice(void) {
  char path[64], value[16];
  int nice = getpriority(PRIO_PROCESS, 0);
  snprintf(path, sizeof path, "/proc/%d/autogroup", program_pid());
  snprintf(value, sizeof value, "%d", nice);
  if (nice > 0) write_text(path, value);
}

static void reap(void) {
  int status;
  pid_t pid;
  while ((pid = waitpid(-1, &status, WNOHANG)) > 0)
    if (pid == guard_pid) {
      if (WIFEXITED(status)) remap_links_remove(); /* a killed job may resume from its checkpoint */
      report_exit(status);
      _exit(0);
    }
}

_Noreturn void supervisor_run(const struct options *job_options, int socket_fd) {
  options = job_options;
  outer_fd = socket_fd;
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  setsid(); /* signals to the outer process's group must arrive only by forwarding */
  for (int i = 0; i < 3; i++) {
    streams[i] = fcntl(i, F_DUPFD_CLOEXEC, FIRST_FREE_FD);
    char path[32];
    snprintf(path, sizeof path, "/proc/self/fd/%d", i);
    ssize_t size = readlink(path, stream_names[i], sizeof *stream_names - 1);
    if (size < 0 || strncmp(stream_names[i], "pipe:", 5) != 0) *stream_names[i] = 0;
  }
  struct image image = {.started_ns = now_ns(CLOCK_REALTIME_COARSE)};
  bool is_restore = image_exists(options->source);
  const char *reason = is_restore ? image_read(options->source, &image) : NULL;
  started_ns = image.started_ns;
  if (!reason && is_restore && options->private_dir) {
    char job[PATH_MAX];
    snprintf(job, sizeof job, "%s/job", options->source);
    if (access(job, F_OK) == 0 && (delete_tree(options->private_dir, options), rename(job, options->private_dir)) < 0)
      reason = errno_message("cannot move the job's directory out of the checkpoint", errno);
  }
  if (!reason) reason = setup_mounts();
  if (!reason) reason = clocks_restore(&image);
  if (!reason && !is_restore) reason = set_last_pid(first_pid());
  int error = 0;
  if (!reason && is_restore) reason = restore_job(&image);
  if (!reason && !is_restore) error = start_job();
  if (error) reply("refused %d", error);
  if (reason) reply(image.is_stale ? "stale %s" : "lost %s", reason);
  if (error || reason) report_and_exit(STATUS_FAILED);
  reply("up");
  set_autogroup_nice();
  for (int i = 0; i < 3; i++) close(i);
  handle_commands(); /* await_resume may have read ahead */

  sigset_t children;
  sigemptyset(&children);
  sigaddset(&children, SIGCHLD);
  int signals = signalfd(-1, &children, SFD_CLOEXEC | SFD_NONBLOCK);
  while (true) {
    reap();
    struct pollfd polled[3] = {{signals, POLLIN, 0}, {outer_fd, POLLIN, 0}, {command_fd, POLLIN, 0}};
    poll(polled, 3, -1);
    struct signalfd_siginfo info;
    while (read(signals, &info, sizeof info) > 0) continue;
    if (polled[1].revents) forward_signal();
    if (polled[2].revents) handle_commands();
  }
}
