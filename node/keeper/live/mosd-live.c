/*
 * mosd-live: runs any program so that it can be moved while it runs, without its help and without being root.
 *
 *   warden -- mosd-live -- first process -- guard -- PROGRAM -- what it starts
 *                          \___ namespaces of its own ___________________/
 *
 * mosd-live [-c CRIU] [-g GUARD] [-t TRAVELS] [-m EXPORT] [-s] IMAGES PROGRAM ARGUMENT...
 * mosd-live [-c CRIU] [-g GUARD] -p              whether that can be done here: moves a small program, and says it
 *
 * If the directory IMAGES has an image, the program goes on from there, else it begins. TRAVELS is a directory that
 * travels with it, and is /dev/shm/job for it on every node. It ends as the program has ended, and passes on every
 * signal. -s says that the working directory is known to be shared, and -m names a directory on the mount of the
 * home's files. Descriptor 3 has orders (inside.c), 4 takes answers, a line each:
 *
 *   up           it runs
 *   refused N    it can't be started, for this errno
 *   plain WHY    it runs, and can't be moved
 *   lost WHY     it can't go on from its image here
 *   stale WHY    it can't go on from its image anywhere
 */
#define _GNU_SOURCE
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

enum { ORDERS = 3, ANSWERS = 4 };

static bool put(pid_t pid, const char *name, const char *text) {
  char path[64];
  snprintf(path, sizeof path, "/proc/%d/%s", pid, name);
  int fd = open(path, O_WRONLY | O_CLOEXEC);
  ssize_t written = fd < 0 ? -1 : write(fd, text, strlen(text));
  if (fd >= 0) close(fd);
  return written > 0;
}

/* Its own id onto itself: files, home and `id` stay as they are. */
static bool map_ids(pid_t pid) {
  char user[32], group[32];
  snprintf(user, sizeof user, "%u %u 1", getuid(), getuid());
  snprintf(group, sizeof group, "%u %u 1", getgid(), getgid());
  return put(pid, "setgroups", "deny") && put(pid, "uid_map", user) && put(pid, "gid_map", group);
}

static _Noreturn void run_plain(const struct wish *wish, const sigset_t *mask, const char *why) {
  if (image_exists(wish->source)) {
    answer("lost %s", why);
    _exit(STATUS_FAILED);
  }
  answer("plain %s", why);
  fcntl(ORDERS, F_SETFD, FD_CLOEXEC);
  fcntl(ANSWERS, F_SETFD, FD_CLOEXEC);
  sigprocmask(SIG_SETMASK, mask, NULL);
  execvp(wish->words[0], wish->words);
  answer("refused %d", errno);
  _exit(127);
}

static _Noreturn void end_as(int status) {
  if (!WIFSIGNALED(status)) _exit(WEXITSTATUS(status));
  struct rlimit none = {0, 0};
  sigset_t all;
  sigfillset(&all);
  setrlimit(RLIMIT_CORE, &none);
  signal(WTERMSIG(status), SIG_DFL);
  sigprocmask(SIG_UNBLOCK, &all, NULL);
  raise(WTERMSIG(status));
  _exit(128 + WTERMSIG(status));
}

static _Noreturn void watch(pid_t first, int inner, const sigset_t *all) {
  int signals = signalfd(-1, all, SFD_CLOEXEC | SFD_NONBLOCK), status = SIGKILL;
  while (true) {
    struct pollfd polled[2] = {{signals, POLLIN, 0}, {inner, POLLIN, 0}};
    poll(polled, 2, -1);
    struct word word;
    if (recv(inner, &word, sizeof word, MSG_DONTWAIT) == sizeof word && word.what == HAS_ENDED) status = word.value;
    struct signalfd_siginfo told;
    while (read(signals, &told, sizeof told) == sizeof told) {
      int number = (int)told.ssi_signo;
      if (number == SIGCHLD && waitpid(first, NULL, WNOHANG) == first) {
        if (recv(inner, &word, sizeof word, MSG_DONTWAIT) == sizeof word && word.what == HAS_ENDED) status = word.value;
        end_as(status);
      }
      word = (struct word){SIGNAL_IT, number};
      if (number != SIGCHLD) send(inner, &word, sizeof word, MSG_NOSIGNAL);
    }
  }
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
  struct wish wish = {.criu = "criu", .guard = "mosd-guard", .root = geteuid() == 0};
  bool probes = false;
  syscall(SYS_close_range, ANSWERS + 1, ~0u, 0); /* what somebody has left open would be in no image */
  for (int option; (option = getopt(count, arguments, "+c:g:t:m:ps")) > 0;) {
    if (option == 'c') wish.criu = optarg;
    if (option == 'g') wish.guard = optarg;
    if (option == 't') wish.travels = optarg;
    if (option == 'm') wish.export = optarg;
    if (option == 's') wish.shares_directory = true;
    if (option == 'p') probes = true;
    if (option == '?') return 2;
  }
  wish.criu = locate_criu(wish.criu);
  if (probes) return probe(&wish);
  if (count - optind < 2) {
    fprintf(stderr, "mosd-live: this program is started by mosd; do not run it directly\n");
    return 2;
  }
  wish.images = arguments[optind];
  wish.words = arguments + optind + 1;
  wish.directory = getcwd(NULL, 0);
  wish.input_file = input_file();
  /* An image that the daemon could not take is still where the last run left it. */
  const char *left = format("%s/commit", wish.images);
  wish.source = image_exists(left) ? duplicate(left) : wish.images;
  fcntl(ORDERS, F_SETFD, FD_CLOEXEC);
  fcntl(ANSWERS, F_SETFD, FD_CLOEXEC);

  int talk[2], gate[2];
  sigset_t all, before;
  sigfillset(&all);
  sigprocmask(SIG_SETMASK, &all, &before);
  if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, talk) < 0 || pipe2(gate, O_CLOEXEC) < 0) run_plain(&wish, &before, "cannot open more file descriptors");
  int spaces = CLONE_NEWPID | CLONE_NEWNS | (wish.root ? 0 : CLONE_NEWUSER);
  pid_t first = (pid_t)syscall(SYS_clone, spaces | SIGCHLD, 0, 0, 0, 0);
  if (first == 0) {
    char go;
    close(talk[0]);
    close(gate[1]);
    if (read(gate[0], &go, 1) != 1) _exit(0);
    close(gate[0]);
    inside(&wish, talk[1]);
  }
  if (first < 0) run_plain(&wish, &before, because("cannot create namespaces on this node", errno));
  close(gate[0]);
  if (!wish.root && !map_ids(first)) {
    const char *why = because("cannot set up a user namespace on this node", errno);
    close(gate[1]);
    waitpid(first, NULL, 0);
    run_plain(&wish, &before, why);
  }
  close(talk[1]);
  if (write(gate[1], "", 1) != 1) _exit(STATUS_FAILED);
  close(gate[1]);
  watch(first, talk[0], &all);
}
