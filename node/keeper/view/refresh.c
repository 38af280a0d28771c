/*
 * Makes the kernel ask a mount for facts that no FUSE notification can deliver: a directory's new name and a file's
 * smaller size. The mount must not make these calls itself: if it died while it waited for its own reply, it could never
 * exit. KernelRefresher.java sends the requests, and each is served by a child process, because any of them can block.
 */
#define _GNU_SOURCE
#include "view.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>

enum { POLL_MICROSECONDS = 100, POLLS_MAX = 20000 };

/* Names a path to look up. If it is empty, names a file that one of the threads has open, and its size. */
struct request {
  int64_t id;
  uint64_t inode;
  union {
    uint64_t size;
    uint64_t takes_lock; /* with the path of a directory */
  };
  int32_t threads[2];
  char path[PATH_MAX];
};

/* Sends no request to any file system. */
static bool stat_cached(int directory, const char *name, struct statx *file) {
  return statx(directory, name, AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_INO | STATX_SIZE, file) == 0;
}

/* Unlike a path, a thread's descriptor leads to the file without taking a directory's lock. Returns -1 if it has none. */
static int find_open_file(int thread, uint64_t inode, const struct statx *mount) {
  char path[32];
  struct statx file;
  snprintf(path, sizeof path, "/proc/%d/fd", thread);
  DIR *descriptors = opendir(path);
  for (struct dirent *entry; descriptors && (entry = readdir(descriptors));) {
    int candidate = openat(dirfd(descriptors), entry->d_name, O_PATH);
    if (candidate < 0) continue;
    if (stat_cached(candidate, "", &file) && file.stx_ino == inode && file.stx_dev_major == mount->stx_dev_major &&
        file.stx_dev_minor == mount->stx_dev_minor)
      return candidate;
    close(candidate);
  }
  return -1;
}

/*
 * After it has set the size, the fetching call waits for the pages that are being read, and the mount may be holding
 * those back until this function returns. The kernel discards a size if an invalidation overlaps, so the call repeats.
 */
static bool shrink(const struct request *request, const struct statx *mount) {
  struct statx file;
  int status = 0, open_file = find_open_file(request->threads[0], request->inode, mount);
  if (open_file < 0) open_file = find_open_file(request->threads[1], request->inode, mount);
  pid_t fetcher = 0;
  for (int polls = 0; open_file >= 0 && status == 0 && polls < POLLS_MAX && stat_cached(open_file, "", &file); polls++) {
    if (file.stx_size <= request->size) return true;
    if (fetcher <= 0 && (fetcher = fork()) == 0) _exit(statx(open_file, "", AT_EMPTY_PATH | AT_STATX_FORCE_SYNC, STATX_SIZE, &file) < 0);
    usleep(POLL_MICROSECONDS);
    if (fetcher > 0 && waitpid(fetcher, &status, WNOHANG) == fetcher) fetcher = 0;
  }
  return false;
}

/* Linux takes the lock before it refuses the attribute. The mount would refuse it too. */
static bool use_path(const struct request *request) {
  struct statx file;
  if (request->takes_lock) return lremovexattr(request->path, "trusted.mosey") < 0 && errno != ENOENT;
  return stat_cached(AT_FDCWD, request->path, &file);
}

static _Noreturn void serve(int channel, const struct request *request, const struct statx *mount) {
  signal(SIGCHLD, SIG_DFL);
  int64_t reply[2] = {request->id, *request->path ? use_path(request) : shrink(request, mount)};
  if (send(channel, reply, sizeof reply, MSG_NOSIGNAL) < 0 || *request->path) _exit(0);
  /* A second reply, with the negated ID, says that the fetching call has also truncated the cached pages. */
  while (wait(NULL) > 0) continue;
  reply[0] = -request->id;
  _exit(send(channel, reply, sizeof reply, MSG_NOSIGNAL) < 0);
}

void start_refresher(int channel, const char *export) {
  struct statx mount;
  if (!stat_cached(AT_FDCWD, export, &mount)) fail(export, NULL);
  pid_t refresher = fork();
  if (refresher < 0) fail("cannot start the FUSE helper process", NULL);
  if (refresher > 0) return;
  setsid();
  signal(SIGCHLD, SIG_IGN);
  int null = open("/dev/null", O_RDWR);
  if (chdir("/") < 0 || dup2(null, STDIN_FILENO) < 0 || dup2(null, STDOUT_FILENO) < 0) _exit(1);
  for (;;) {
    struct request request = {0};
    if (recv(channel, &request, sizeof request - 1, 0) <= 0) _exit(0);
    if (fork() == 0) serve(channel, &request, &mount);
  }
}
