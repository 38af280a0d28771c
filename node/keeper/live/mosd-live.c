/*
 * mosd-live runs an unmodified program so that it can be migrated live, without root privileges.
 *
 *   warden -- mosd-live -- supervisor -- guard -- PROGRAM -- descendants
 *                          \___________ private namespaces ____________/
 *
 * mosd-live [-c CRIU] [-g GUARD] [-t PRIVATE_DIR] [-m EXPORT] [-x DIR]... [-o DIR]... [-n NODE] [-l LIST] [-s] [-h] [-r SOCKET]
 *           [-a TITLE -b DIRECTORY] IMAGES PROGRAM ARGUMENT...
 * mosd-live [-c CRIU] [-g GUARD] [-w MILLISECONDS] -p
 * mosd-live -l LIST -k|-d
 *
 *   -t  a directory that migrates with the job, which sees it under the same path on every node
 *   -m  a directory on the mount of the home's files
 *   -x  a directory that is not local scratch space: an export, or one of Mosey's own
 *   -o  a directory that the node or its account changes, and that is not searched for the job's changes
 *   -n  this node's name; a new job then starts plain instead of in a sandbox (see layout.h)
 *   -l  a file in which to list what the job has in the host's /tmp and /dev/shm (see leftovers.c)
 *   -k  after the job has finished: keep its files, and print any note for the user
 *   -d  after the job has migrated or been abandoned: delete its files
 *   -s  the working directory is known to be shared between nodes
 *   -h  keep the restored job stopped until the command "resume", because it still exists on another node
 *   -r  receive the job's memory from this socket, and expect its image only with the command "restore" (see direct.h)
 *   -a, -b  run a lane (see ../lane/lane.c), whose promoted task becomes the job
 *   -p  test whether live migration works on this node, and print the result
 *   -w  the timeout for each step of that test
 *
 * If the directory IMAGES contains an image, the job is restored from it; otherwise PROGRAM is started. mosd-live
 * forwards signals to the program and exits with its status. It reads commands from descriptor 3 (see supervisor.c) and
 * writes replies to descriptor 4, one per line:
 *
 *   up            the job is running
 *   staged        with -h, the job is restored and stopped
 *   refused N     the program cannot be started; N is the errno
 *   plain REASON  the job runs, but cannot be migrated
 *   lost REASON   the job cannot be set up or restored on this node
 *   stale REASON  the image cannot be restored on any node
 *   peak BYTES    the peak memory of a promoted task, just before the exit
 */
#define _GNU_SOURCE
#include "../lane/lane.h"
#include "../view/view.h"
#include "live.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

enum { COMMAND_FD = 3, REPLY_FD = 4 };

static bool write_proc_file(pid_t pid, const char *name, const char *text) {
  char path[64];
  snprintf(path, sizeof path, "/proc/%d/%s", pid, name);
  int fd = open(path, O_WRONLY | O_CLOEXEC);
  ssize_t written = fd < 0 ? -1 : write(fd, text, strlen(text));
  if (fd >= 0) close(fd);
  return written > 0;
}

/*
 * A new job has this process's user and group ID, so that file ownership, the home directory and `id` are unchanged. A
 * restored job keeps its IDs, even if its account has others on this machine. The exception is a job of root's, which
 * may need privileges that it would not have here.
 */
static bool map_ids(pid_t pid, uid_t job_user, gid_t job_group) {
  char user[32], group[32];
  snprintf(user, sizeof user, "%u %u 1", job_user ? job_user : getuid(), getuid());
  snprintf(group, sizeof group, "%u %u 1", job_group, getgid());
  return write_proc_file(pid, "setgroups", "deny") && write_proc_file(pid, "uid_map", user) && write_proc_file(pid, "gid_map", group);
}

static bool is_restore(const struct options *options) { return options->memory_socket || image_exists(options->source); }

static _Noreturn void run_unmovable(const struct options *options, const sigset_t *mask, const char *reason) {
  if (is_restore(options) || options->lane_title) {
    reply("lost %s", reason);
    _exit(STATUS_FAILED);
  }
  reply("plain %s", reason);
  provide_temporary_directory(NULL);
  fcntl(COMMAND_FD, F_SETFD, FD_CLOEXEC);
  fcntl(REPLY_FD, F_SETFD, FD_CLOEXEC);
  sigprocmask(SIG_SETMASK, mask, NULL);
  limits_apply();
  execvp(options->argv[0], options->argv);
  reply("refused %d", errno);
  _exit(127);
}

/* The daemon releases the leftovers in the other cases, in which there may be something to report or to wait for. */
static _Noreturn void finish(struct message end) {
  if (end.type == JOB_SAVED) leftovers_release(/* keeps_files= */ false);
  if (end.type == JOB_EXITED && layout.kind == PLAIN && !leftovers_has_runtime_files()) leftovers_release(/* keeps_files= */ true);
  exit_with_status(end.value);
}

static _Noreturn void relay_signals(pid_t supervisor, int supervisor_fd, const sigset_t *all) {
  int signals = signalfd(-1, all, SFD_CLOEXEC | SFD_NONBLOCK), polled_fd = supervisor_fd;
  struct message end = {PROGRAM_EXITED, SIGKILL};
  while (true) {
    struct pollfd polled[2] = {{signals, POLLIN, 0}, {polled_fd, POLLIN, 0}};
    poll(polled, 2, -1);
    ssize_t size = recv(supervisor_fd, &end, sizeof end, MSG_DONTWAIT);
    if (size == sizeof end && end.type == PROGRAM_EXITED) finish(end);
    /* The socket closes before the kernel has torn down the namespaces, and SIGCHLD arrives only afterwards. */
    if (size == 0) polled_fd = -1;
    struct signalfd_siginfo info;
    while (read(signals, &info, sizeof info) == sizeof info) {
      int number = (int)info.ssi_signo;
      if (number == SIGCHLD && waitpid(supervisor, NULL, WNOHANG) == supervisor) {
        /* A signal that the supervisor has not read causes one ECONNRESET. */
        while (recv(supervisor_fd, &end, sizeof end, MSG_DONTWAIT) < 0 && errno == ECONNRESET) continue;
        finish(end);
      }
      struct message message = {FORWARD_SIGNAL, number};
      if (number != SIGCHLD) send(supervisor_fd, &message, sizeof message, MSG_NOSIGNAL);
    }
  }
}

static bool create_task_directory(void) {
  char path[] = TASK_DIR_PREFIX "XXXXXX";
  if (!mkdtemp(path)) return false;
  layout_set(PLAIN, path);
  if (leftovers_claim_directory(path) >= 0) return true;
  rmdir(path);
  return false;
}

static char *input_file(void) {
  static char path[PATH_MAX];
  struct stat file;
  ssize_t size = fstat(0, &file) == 0 && S_ISREG(file.st_mode) ? readlink("/proc/self/fd/0", path, sizeof path - 1) : -1;
  return size > 0 && path[0] == '/' ? path : NULL;
}

/* The job's PATH is not consulted: it may lack /usr/sbin, where Debian installs CRIU. */
static const char *locate_criu(const char *name) {
  static const char *const directories[] = {"/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"};
  for (size_t i = 0; !strchr(name, '/') && i < LENGTH(directories); i++)
    if (access(format("%s/%s", directories[i], name), X_OK) == 0) return duplicate(format("%s/%s", directories[i], name));
  return name;
}

int main(int count, char **arguments) {
  struct options options = {.criu = "criu", .guard = "mosd-guard", .is_root = geteuid() == 0, .host_user = getuid(), .probe_timeout_ms = 10000};
  bool is_probe = false;
  syscall(SYS_close_range, REPLY_FD + 1, ~0u, 0); /* leaked descriptors could not be checkpointed */
  layout_set(SANDBOX, NULL);
  limits_lift();
  for (int option; (option = getopt(count, arguments, "+a:b:c:g:t:m:w:x:o:n:l:r:kdpsh")) > 0;) {
    if (option == 'a') options.lane_title = optarg;
    if (option == 'b') options.lane_directory = optarg;
    if (option == 'c') options.criu = optarg;
    if (option == 'g') options.guard = optarg;
    if (option == 't') options.private_dir = optarg;
    if (option == 'm') options.export = optarg;
    if (option == 'x') *APPEND(options.portable_directories) = optarg;
    char *node_directory = option == 'o' ? realpath(optarg, NULL) : NULL;
    if (node_directory) *APPEND(options.node_directories) = node_directory;
    if (option == 'n') options.node = optarg;
    if (option == 'l') leftovers_use_list(optarg);
    if (option == 'k' || option == 'd') {
      leftovers_release(option == 'k');
      return 0;
    }
    if (option == 'r') options.memory_socket = optarg;
    if (option == 'h') options.is_staged = true;
    if (option == 's') options.shares_directory = true;
    if (option == 'w') options.probe_timeout_ms = atoi(optarg);
    if (option == 'p') is_probe = true;
    if (option == '?') return 2;
  }
  options.criu = locate_criu(options.criu);
  if (is_probe) return probe(&options);
  if (count - optind < 2) {
    fprintf(stderr, "mosd-live: this program is started by mosd; do not run it directly\n");
    return 2;
  }
  options.images = arguments[optind];
  options.argv = arguments + optind + 1;
  hide_arguments(options.argv);
  options.directory = getcwd(NULL, 0);
  options.input_file = input_file();
  /* If the daemon could not collect the previous run's image, that image is still in "commit". */
  const char *leftover = format("%s/commit", options.images);
  options.source = image_exists(leftover) ? duplicate(leftover) : options.images;
  fcntl(COMMAND_FD, F_SETFD, FD_CLOEXEC);
  fcntl(REPLY_FD, F_SETFD, FD_CLOEXEC);

  int sockets[2], start_pipe[2];
  sigset_t all, old_mask;
  sigfillset(&all);
  sigprocmask(SIG_SETMASK, &all, &old_mask);
  if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, sockets) < 0 || pipe2(start_pipe, O_CLOEXEC) < 0)
    run_unmovable(&options, &old_mask, "cannot open more file descriptors");
  if (options.node && !is_restore(&options) && !create_task_directory())
    run_unmovable(&options, &old_mask, errno_message("cannot create a directory in " TMP_DIR, errno));
  uid_t job_user = getuid();
  gid_t job_group = getgid();
  image_read_ids(options.source, &job_user, &job_group);
  if (options.memory_socket && !arrival_connect(options.memory_socket, &job_user, &job_group))
    run_unmovable(&options, &old_mask, "the source did not send the job's memory");
  pids_read_host_limit();
  int namespaces = (layout.kind == PLAIN ? 0 : CLONE_NEWPID) | CLONE_NEWNS | (options.is_root ? 0 : CLONE_NEWUSER);
  pid_t supervisor = (pid_t)syscall(SYS_clone, namespaces | SIGCHLD, 0, 0, 0, 0);
  if (supervisor == 0) {
    char byte;
    close(sockets[0]);
    close(start_pipe[1]);
    if (read(start_pipe[0], &byte, 1) != 1) _exit(0);
    close(start_pipe[0]);
    supervisor_run(&options, sockets[1]);
  }
  if (supervisor < 0) run_unmovable(&options, &old_mask, errno_message("cannot create namespaces on this node", errno));
  close(start_pipe[0]);
  if (!options.is_root && !map_ids(supervisor, job_user, job_group)) {
    const char *reason = errno_message("cannot set up a user namespace on this node", errno);
    close(start_pipe[1]);
    waitpid(supervisor, NULL, 0);
    run_unmovable(&options, &old_mask, reason);
  }
  close(sockets[1]);
  if (options.lane_title) lane_drop_output();
  arrival_disconnect();
  leftovers_unlock(); /* the supervisor has inherited the locks */
  if (write(start_pipe[1], "", 1) != 1) _exit(STATUS_FAILED);
  close(start_pipe[1]);
  relay_signals(supervisor, sockets[0], &all);
}
