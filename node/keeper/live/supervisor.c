/*
 * The supervisor is the first process of the job's namespaces. It starts or restores the job, and executes the
 * daemon's commands, which arrive on descriptor 3, one per line:
 *
 *   save       Stop the job, write an image and kill the job. Reply "saved" and exit with status 85.
 *   save PATH  Like save, but write only the changes since the base image at PATH.
 *   keep       Stop the job and write an image. Reply "kept", and resume the job once the reply has been read.
 *   keep LIST  Like keep, but write only the changes since the first image in the file LIST, which also names its bases.
 *   limit N    Let the next image have at most N bytes. Otherwise the reply is "oversized BYTES", with the size of a full
 *              image. The job is not stopped for that.
 *   try        Stop the job for the next incremental image even if a full one would exceed the limit.
 *   carry      Include the system's libraries and programs in the next image, for a node that has other builds.
 *   ask        Before the next dump, send "stopped SERIAL" while the job is stopped. The daemon checks the job's code,
 *              and answers "dump SERIAL 1" to proceed or "dump SERIAL 0" to refuse. The message ends with "keys" if the
 *              job has allocated a memory protection key.
 *   hold       Let the next save keep the job stopped instead of killing it, and reply "held". A job whose ports or
 *              named pipes the restored copy needs is still killed.
 *   copy N SOCKET  Start a direct migration: send the job's memory to the socket while the job runs (see precopy.c). The
 *              next save that holds the job sends the rest, and writes a partial image. Closing the socket ends the copy.
 *   complete N Add the memory to the partial image of a held job, within a limit of N bytes. Reply "completed".
 *   sample     Remember a sample of the job's pages.
 *   compare    Reply "changed BYTES ALL OTHER": the memory that has changed since, all memory, and the size of a partial image.
 *   resume     Continue a job that is held or staged.
 *   echo N     Reply with the same line, which proves that the warden has handled all earlier frames.
 *   locks      Let the next save migrate the job's locks on its home's files.
 *   signal N   Signal the program's process group. Unlike a signal to mosd-live, this precedes a later save, and works
 *              for SIGSTOP.
 *
 * If stdin is a pipe, the supervisor sends "input" once the job is stopped, and the daemon answers "all" when no more
 * input is in flight. For files that the job may share, it sends "segments SERIAL DEVICE:INODE...", and the daemon
 * answers "user SERIAL PID DEVICE:INODE" if a process outside the job uses one, and otherwise "user SERIAL 0".
 *
 * If save or keep is refused, the reply is "unable REASON" and the job continues unaffected.
 */
#define _GNU_SOURCE
#include "../lane/lane.h"
#include "../src/kill_stopped.h"
#include "../src/task_pid.h"
#include "local_files.h"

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
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum {
  FIRST_FREE_FD = 10,
  EXIT_GRACE_MS = 100,      /* as in the warden, for other processes to exit after the program */
  EXIT_GRACE_MS_MAX = 1000, /* while they are busy */
  INPUT_TIMEOUT_MS = 5000,
  APPROVAL_TIMEOUT_MS = 30000,
  MIGRATION_OUTPUT_TIMEOUT_MS = 10000,
  OUTPUT_TIMEOUT_MS = 500, /* bounds the downtime while the home is not accepting output */
};

static const struct options *options;
static int outer_fd;
static int streams[3];
static char stream_names[3][64];
static pid_t guard_pid; /* the root of the dumped process tree */
static int64_t started_ns;
static int images_disk; /* unlike a path, a descriptor does not pass through the watches of local_files.h */

static void report(struct message message) {
  while (send(outer_fd, &message, sizeof message, MSG_NOSIGNAL) < 0 && errno == EINTR) continue;
}

static _Noreturn void report_and_exit(int exit_code) {
  report((struct message){exit_code == STATUS_SAVED ? JOB_SAVED : JOB_EXITED, exit_code << 8});
  _exit(0);
}

/* ---- starting the job ---- */

/* Translates a host path inside the job's private directory to its node-independent path under layout.private_dir. */
static char *translate_path(char *path) {
  size_t size = options->private_dir ? strlen(options->private_dir) : 0;
  char *name = NULL;
  bool is_private = size && strncmp(path, options->private_dir, size) == 0 && (!path[size] || path[size] == '/');
  return is_private && asprintf(&name, "%s%s", layout.private_dir, path + size) > 0 ? name : path;
}

static void use_private_dir(void) {
  char *directory = translate_path(options->directory);
  if (directory != options->directory && chdir(directory) == 0) setenv("PWD", directory, 1);
  environment_prepare();
}

/* Waits for the program's exec, because the job cannot be checkpointed before that. Returns 0 or an errno. */
static int start_job(void) {
  char file[PATH_MAX], number[16];
  int error_pipe[2], count = 0;
  if (!copy_file(options->guard, layout.guard)) return EIO;
  use_private_dir();
  for (; options->argv[count]; count++) options->argv[count] = translate_path(options->argv[count]);
  int error = find_program(options->argv[0], file);
  if (error) return error;
  if (pipe(error_pipe) < 0) return errno;
  fcntl(error_pipe[0], F_SETFD, FD_CLOEXEC);
  snprintf(number, sizeof number, "%d", error_pipe[1]);
  char **argv = calloc((size_t)count + 4, sizeof *argv);
  argv[0] = (char *)layout.guard, argv[1] = number, argv[2] = file;
  memcpy(argv + 3, options->argv, (size_t)count * sizeof *argv);
  watches_arm();
  guard_pid = fork();
  if (guard_pid == 0) {
    limits_apply();
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    setsid(); /* CRIU requires the root of the dumped tree to lead a session */
    for (int fd = 0; fd < 3; fd++) dup2(streams[fd], fd);
    if (has_pid_namespace()) unsetenv("MOSEY_FENCE"); /* such a job cannot outlive its supervisor, which keeps the marker */
    if (getenv("SLURM_TASK_PID")) putenv((char *)TASK_PID_PLACEHOLDER);
    execv(layout.guard, argv);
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

static void prepare_lane_task(char **argv) {
  for (; *argv; argv++) *argv = translate_path(*argv);
  started_ns = now_ns(CLOCK_REALTIME_COARSE);
  copies_mark_arrival();
  if (layout.kind == PLAIN) segments_list_older();
}

/* The watches are armed only once. An earlier task's use of a directory makes a checkpoint examine it, which is safe. */
static struct lane_task run_lane(void) {
  if (!copy_file(options->guard, layout.guard)) return (struct lane_task){0};
  use_private_dir();
  for (char **argument = options->argv; *argument; argument++) *argument = translate_path(*argument);
  if (has_pid_namespace()) unsetenv("MOSEY_FENCE");
  traces_watch(layout.kind == SANDBOX ? layout.root : layout.task_dir, layout.criu_cache);
  watches_arm();
  return lane_run(&(struct lane){.title = options->lane_title,
                                 .directory = options->lane_directory,
                                 .export = options->export,
                                 .guard = layout.guard,
                                 .argv = options->argv,
                                 .streams = streams,
                                 .wake_fd = outer_fd,
                                 .before_task = prepare_lane_task,
                                 .temporary = getenv("MOSEY_TMPDIR")});
}

/* ---- commands ---- */

/* The daemon checks the disk of its store, and the job's directory can be on another one. */
static int64_t disk_limit(void) {
  struct statvfs disk;
  return fstatvfs(images_disk, &disk) < 0 || disk.f_blocks == 0 ? INT64_MAX : (int64_t)(disk.f_bavail * disk.f_frsize / 2);
}

static void refuse_size(int64_t bytes, bool is_limited_by_disk) {
  if (is_limited_by_disk)
    reply("unable the checkpoint needs about %ld MiB, which is more than half of the free space in %s", (bytes >> 20) + 1, options->images);
  else
    reply("oversized %ld", bytes);
}

static void complete_image(int64_t bytes_max) {
  char commit[PATH_MAX];
  snprintf(commit, sizeof commit, "%s/commit", options->images);
  struct image_size size = size_estimate(options);
  bool is_limited_by_disk = disk_limit() < bytes_max;
  if (is_limited_by_disk) bytes_max = disk_limit();
  const char *reason = size.memory + size.other > bytes_max ? TOO_LARGE : partial_image_complete(commit, bytes_max);
  if (reason == TOO_LARGE) refuse_size(size.memory + size.other, is_limited_by_disk);
  else reply(reason ? "unable %s" : "completed", reason);
}

/* The job is stopped, so one pass finds all its processes. */
static void kill_all(void) {
  each_process_deepest_first(kill_stopped);
  while (waitpid(-1, NULL, 0) > 0 || errno == EINTR) continue;
}

/* Without this command, the job never runs here again. */
static void await_resume(void) {
  char command[COMMAND_LINE_BYTES];
  while (command_descriptor() >= 0) {
    if (!next_command(command, -1)) continue;
    if (strcmp(command, "resume") == 0) return;
    if (starts_with(command, "complete ")) complete_image(atoll(command + strlen("complete ")));
  }
  kill_all();
  _exit(0);
}

/* The streams as CRIU inherits them. */
static int inherited[3];

static void share_streams(void) {
  for (int i = 0; i < 3; i++) inherited[i] = fcntl(streams[i], F_DUPFD, FIRST_FREE_FD);
}

static const char *restore_job(struct image *image) {
  announce_hold();
  if (!options->memory_socket) share_streams();
  const char *reason = image_restore(options, image, inherited, &guard_pid);
  for (int i = 0; i < 3; i++) close(inherited[i]);
  if (!reason && !restore_unread_input(options->source, streams[0])) reason = "cannot restore the job's unread stdin";
  /* CRIU has run with the lowest PIDs, which the job never has: after a wrap-around the kernel starts at 300. */
  if (!reason) reason = pids_continue_after(image->last_pid);
  if (!reason && options->is_staged) {
    reply("staged");
    await_resume();
  }
  if (!reason) reason = locks_adopt(options, &image->is_stale);
  if (reason) return reason;
  image_delete(options);
  watches_arm();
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

static const char *await_approval(void) {
  static unsigned serial;
  char answer[COMMAND_LINE_BYTES];
  unsigned answered = 0, is_approved = 0;
  reply("stopped %u%s", ++serial, registers_have_protection_keys() ? " keys" : "");
  while (answered != serial) {
    if (!next_command(answer, APPROVAL_TIMEOUT_MS)) return "timed out listing the job's code";
    sscanf(answer, "dump %u %u", &answered, &is_approved);
  }
  return is_approved ? NULL : "the target cannot run the job's code";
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

/* The commands that precede a save or keep. */
struct conditions {
  int64_t bytes_max;
  bool tries_changes, may_hold, needs_approval;
};

static void checkpoint_job(struct image_request request, struct conditions conditions) {
  struct image image = {.started_ns = started_ns};
  struct snapshot snapshot = {0};
  struct image_size size = size_estimate(options);
  int64_t full_bytes = size.memory + size.other, bytes_max = disk_limit();
  bool is_limited_by_disk = bytes_max < conditions.bytes_max;
  if (!is_limited_by_disk) bytes_max = conditions.bytes_max;
  request.may_be_full = full_bytes <= bytes_max;
  request.changes_bytes_max = request.may_be_full ? INT64_MAX : bytes_max - size.other;
  request.is_partial = conditions.may_hold && request.kills_job && precopy_is_active();
  if (!request.is_partial) precopy_cancel("the job is being checkpointed");
  bool may_be_smaller = request.is_partial || (conditions.tries_changes && request.base_image);
  if (!request.may_be_full && !(may_be_smaller && request.changes_bytes_max > 0)) {
    refuse_size(full_bytes, is_limited_by_disk);
    return;
  }
  memcpy(image.streams, stream_names, sizeof stream_names);
  const char *reason = prepare_checkpoint(options, guard_pid, request.includes_locks, &image, &snapshot);
  if (!reason && conditions.needs_approval) reason = await_approval();
  bool holds = !reason && conditions.may_hold && request.kills_job && !has_exclusive_endpoint(&snapshot);
  if (holds) request.kills_job = false;
  request.is_partial &= holds;
  if (request.is_partial) request.base_image = NULL;
  if (!reason && !request.may_be_full && !request.is_partial && !request.base_image) reason = TOO_LARGE;
  if (!reason && !request.kills_job && !await_output_drained(holds ? MIGRATION_OUTPUT_TIMEOUT_MS : OUTPUT_TIMEOUT_MS))
    reason = "the home node is not accepting the job's output right now";
  if (!reason && !await_input_flushed()) reason = "the job's stdin is still being transferred";
  bool has_dumped = !reason;
  if (!reason) reason = image_write(options, guard_pid, &image, &snapshot, request, *stream_names[0] ? streams[0] : -1);
  snapshot_free(&snapshot);
  if (!reason && request.kills_job) {
    kill_all();
    reason = image_move_private_dir(options);
    reply(reason ? "lost %s" : "saved", reason);
    report_and_exit(reason ? STATUS_FAILED : STATUS_SAVED);
  }
  if (reason == TOO_LARGE) {
    refuse_size(full_bytes, is_limited_by_disk);
  } else if (reason) {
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
  if (has_dumped) precopy_cancel(NULL);
  if (request.is_partial) remove_tree(format("%s/commit", options->images));
  watches_arm();
  resume_all(&image.stopped);
}

static void signal_program(int number) {
  pid_t pid = program_of(guard_pid);
  if (pid > 1 && kill(-pid, number) < 0) kill(pid, number);
}

static void handle_commands(void) {
  static bool includes_libraries, includes_locks;
  static struct conditions conditions = {.bytes_max = INT64_MAX};
  char command[COMMAND_LINE_BYTES];
  while (next_command(command, 0)) {
    take_signals(signal_program);
    bool saves = starts_with(command, "save"), keeps = starts_with(command, "keep");
    if (starts_with(command, "limit ")) conditions.bytes_max = atoll(command + strlen("limit "));
    if (strcmp(command, "try") == 0) conditions.tries_changes = true;
    if (strcmp(command, "carry") == 0) includes_libraries = true;
    if (strcmp(command, "ask") == 0) conditions.needs_approval = true;
    if (strcmp(command, "hold") == 0) conditions.may_hold = true;
    if (strcmp(command, "locks") == 0) includes_locks = options->export;
    if (starts_with(command, "copy ")) precopy_start(command + strlen("copy "));
    if (strcmp(command, "sample") == 0) write_rate_sample(options);
    if (strcmp(command, "compare") == 0) write_rate_report();
    if (!saves && !keeps) continue;
    struct image_request request = {.kills_job = saves,
                                    .includes_libraries = includes_libraries,
                                    .includes_locks = saves && includes_locks,
                                    .base_image = command[4] == ' ' ? command + 5 : NULL,
                                    .is_chained = keeps};
    checkpoint_job(request, conditions);
    conditions = (struct conditions){.bytes_max = INT64_MAX};
    includes_libraries = includes_locks = false;
  }
  take_signals(signal_program);
}

static void forward_signal(void) {
  struct message message;
  ssize_t size = recv(outer_fd, &message, sizeof message, MSG_DONTWAIT);
  if (size == 0) _exit(0);
  if (size == sizeof message && message.type == FORWARD_SIGNAL) signal_program(message.value);
}

static bool has_children(void) {
  pid_t reaped;
  while ((reaped = lane_reap(NULL)) > 0) continue;
  return reaped == 0;
}

/* Like the warden, this does not count the server that Mosey's commands start within a job. */
static int is_left_behind(pid_t pid) {
  char name[32];
  read_proc_file(pid, "comm", name, sizeof name);
  return parent_of(pid) == getpid() && state_of(pid) != 'Z' && strcmp(name, "mosey-tools\n") != 0;
}

static int is_busy(pid_t thread) { return strchr("RD", state_of(thread)) != NULL; }

/*
 * The warden lets the remaining processes finish, as for any job, and reports those that it kills. A PID namespace would
 * kill them with this process, so this one then outlives the outer process. A sandbox ends at once.
 */
static _Noreturn void finish(int status) {
  bool lingers = layout.kind != SANDBOX && has_pid_namespace();
  if (WIFEXITED(status)) remap_links_remove(); /* a killed job may resume from its checkpoint */
  for (int waited = 0; lingers && has_children() && (waited < EXIT_GRACE_MS || (waited < EXIT_GRACE_MS_MAX && each_thread(is_busy))); waited++)
    usleep(1000);
  watches_read();
  if (copies_missed_file()) {
    leftovers_add_note(copies_missed_file());
    status = STATUS_FAILED << 8;
  }
  namespace_finish(options);
  lane_report_peak();
  prctl(PR_SET_PDEATHSIG, 0);
  bool leaves_processes = layout.kind != SANDBOX && has_children() && (!lingers || each_process(is_left_behind));
  report((struct message){leaves_processes ? PROGRAM_EXITED : JOB_EXITED, status});
  while (lingers && leaves_processes && (wait(NULL) > 0 || errno == EINTR)) continue;
  _exit(0);
}

static void reap(void) {
  int status;
  pid_t pid;
  while ((pid = lane_reap(&status)) > 0)
    if (pid == guard_pid) finish(status);
}

_Noreturn void supervisor_run(const struct options *job_options, int socket_fd) {
  options = job_options;
  outer_fd = socket_fd;
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  setsid(); /* signals to the outer process's group must arrive only by forwarding */
  for (int i = 0; i < 3; i++) {
    streams[i] = fcntl(i, F_DUPFD_CLOEXEC, FIRST_FREE_FD);
    char path[32];
    snprintf(path, sizeof path, "/proc/self/fd/%d", i);
    ssize_t size = readlink(path, stream_names[i], sizeof *stream_names - 1);
    if (size < 0 || strncmp(stream_names[i], "pipe:", 5) != 0) *stream_names[i] = 0;
  }
  struct image image = {.started_ns = now_ns(CLOCK_REALTIME_COARSE)};
  images_disk = open(format("%.*s.", (int)(basename(options->images) - options->images), options->images), O_PATH | O_CLOEXEC);
  mount_table_read();
  changes_set_up(options);
  copies_set_up();
  if (options->memory_socket) share_streams();
  const char *reason = options->memory_socket ? arrival_receive(options) : NULL;
  bool is_restore = image_exists(options->source);
  if (!reason && is_restore) reason = image_read(options, &image);
  started_ns = image.started_ns;
  if (!reason && is_restore && options->private_dir) {
    char job[PATH_MAX];
    snprintf(job, sizeof job, "%s/job", options->source);
    if (access(job, F_OK) == 0 && (remove_tree(options->private_dir), rename(job, options->private_dir)) < 0)
      reason = errno_message("cannot move the job's directory out of the checkpoint", errno);
  }
  if (!reason) reason = namespace_set_up(options, is_restore, streams);
  if (!reason && has_pid_namespace()) reason = clocks_restore(&image);
  if (!reason && !is_restore && has_pid_namespace()) reason = pids_continue_after(0);
  int error = 0;
  if (!reason && is_restore) reason = restore_job(&image);
  struct lane_task promoted = {0};
  if (!reason && options->lane_title) {
    promoted = run_lane();
    if (!promoted.pid) report_and_exit(0);
    guard_pid = promoted.pid;
    error = lane_await_exec(&promoted);
  } else if (!reason && !is_restore) {
    error = start_job();
  }
  if (error) reply("refused %d", error);
  if (reason) reply(image.is_stale ? "stale %s" : "lost %s", reason);
  if (error || reason) report_and_exit(STATUS_FAILED);
  reply("up");
  if (promoted.has_exited) finish(promoted.status);
  set_autogroup_nice(program_of(guard_pid));
  for (int i = 0; i < 3; i++) close(i);
  handle_commands(); /* await_resume may have read ahead */

  sigset_t children;
  sigemptyset(&children);
  sigaddset(&children, SIGCHLD);
  int signals = signalfd(-1, &children, SFD_CLOEXEC | SFD_NONBLOCK);
  while (true) {
    reap();
    struct pollfd polled[] = {{signals, POLLIN, 0}, {outer_fd, POLLIN, 0}, {command_descriptor(), POLLIN, 0}, precopy_event()};
    poll(polled, LENGTH(polled), -1);
    struct signalfd_siginfo info;
    while (read(signals, &info, sizeof info) > 0) continue;
    if (polled[1].revents) forward_signal();
    if (polled[3].revents) precopy_step();
    if (polled[2].revents) handle_commands();
  }
}
