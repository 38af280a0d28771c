/*
 * All that run in the namespaces but the first, which is this one. /proc there shows nobody else.
 *
 * CRIU wants them stopped, each by exactly one signal: a second one would stay pending, on which it gives up. So each
 * process is told once, and who was stopped already is not told and not waked afterwards.
 */
#define _GNU_SOURCE
#include "live.h"

#include <ctype.h>
#include <dirent.h>
#include <fcntl.h>
#include <linux/kcmp.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { QUICK_LOOKS = 20, LOOKS_MAX = 2000 }; /* some two seconds: an uninterruptible call does not stop */

void read_about(pid_t process, const char *name, char *text, size_t room) {
  char path[96];
  snprintf(path, sizeof path, "/proc/%d/%s", process, name);
  int fd = open(path, O_RDONLY | O_CLOEXEC);
  ssize_t size = fd < 0 ? 0 : read(fd, text, room - 1);
  if (fd >= 0) close(fd);
  text[size > 0 ? size : 0] = 0;
}

int each_process(int (*act)(pid_t)) {
  DIR *proc = opendir("/proc");
  int sum = 0;
  for (struct dirent *one; proc && (one = readdir(proc));) {
    pid_t pid = atoi(one->d_name);
    if (pid > 1) sum += act(pid);
  }
  if (proc) closedir(proc);
  return sum;
}

static int each_thread_of(pid_t pid, int (*act)(pid_t)) {
  char path[64];
  snprintf(path, sizeof path, "/proc/%d/task", pid);
  DIR *threads = opendir(path);
  int sum = 0;
  for (struct dirent *one; threads && (one = readdir(threads));)
    if (isdigit((unsigned char)*one->d_name)) sum += act(atoi(one->d_name));
  if (threads) closedir(threads);
  return sum;
}

static int (*to_each_thread)(pid_t);

static int threads_of(pid_t pid) { return each_thread_of(pid, to_each_thread); }

int each_thread(int (*act)(pid_t)) {
  to_each_thread = act;
  return each_process(threads_of);
}

static int is_awake(pid_t thread) {
  char text[512];
  read_about(thread, "stat", text, sizeof text);
  char *name_end = strrchr(text, ')');
  return name_end && !strchr("TtZX", name_end[2]);
}

void note_stopped(struct stopped *stopped, pid_t pid) {
  if (stopped->count == stopped->capacity) {
    size_t capacity = stopped->capacity ? stopped->capacity * 2 : 64;
    pid_t *larger = realloc(stopped->pids, capacity * sizeof *larger);
    if (!larger) return;
    stopped->pids = larger;
    stopped->capacity = capacity;
  }
  stopped->pids[stopped->count++] = pid;
}

pid_t parent_of(pid_t process) {
  char text[512];
  read_about(process, "stat", text, sizeof text);
  char *name_end = strrchr(text, ')');
  int parent = 0;
  return name_end && sscanf(name_end + 1, " %*c %d", &parent) == 1 ? parent : 0;
}

/* Between vfork and exec: its parent can't stop until that is over. */
static bool runs_in_its_parent(pid_t pid) { return syscall(SYS_kcmp, pid, parent_of(pid), KCMP_VM, 0, 0) == 0; }

static struct stopped *told;

static int tell_to_stop(pid_t pid) {
  if (!each_thread_of(pid, is_awake)) return 0;
  for (size_t i = 0; i < told->count; i++)
    if (told->pids[i] == pid) return 1;
  if (runs_in_its_parent(pid)) return 1;
  note_stopped(told, pid);
  kill(pid, SIGSTOP);
  return 1;
}

/* Who forks meanwhile is met in the next round, with the child. */
bool stop_all(struct stopped *stopped) {
  told = stopped;
  for (int look = 0; look < LOOKS_MAX; look++) {
    if (!each_process(tell_to_stop)) return true;
    usleep(look < QUICK_LOOKS ? 100 : 1000);
  }
  return false;
}

void let_go_on(struct stopped *stopped) {
  for (size_t i = 0; i < stopped->count; i++) kill(stopped->pids[i], SIGCONT);
  free(stopped->pids);
  *stopped = (struct stopped){0};
}

/* ---- what can't be moved ---- */

static const char *found;

static const char *trouble_of(const char *file) {
  static const struct {
    const char *part, *words;
    bool not_for_root;
  } known[] = {{"anon_inode:[io_uring]", "it uses io_uring", false},
               {"anon_inode:[userfaultfd]", "it uses userfaultfd", false},
               {"anon_inode:inotify", "it watches files (inotify)", true},
               {"/dev/ptmx", "it uses a terminal", false},
               {"/dev/pts/", "it uses a terminal", false}};
  for (size_t i = 0; i < sizeof known / sizeof *known; i++)
    if (strncmp(file, known[i].part, strlen(known[i].part)) == 0 && (getuid() || !known[i].not_for_root)) return known[i].words;
  return NULL;
}

static bool is_in_status(pid_t pid, const char *line) {
  char text[4096];
  read_about(pid, "status", text, sizeof text);
  return strstr(text, line);
}

static unsigned long mounts_of(pid_t pid) {
  char path[64];
  struct stat space;
  snprintf(path, sizeof path, "/proc/%d/ns/mnt", pid);
  return stat(path, &space) < 0 ? 0 : space.st_ino;
}

/* ---- connections ---- */

/* One end of a connection, as /proc/net/tcp has it. */
struct end {
  char here[40], there[40];
  bool is_ours;
};

static unsigned long *sockets;
static size_t socket_count, socket_room;

static void note_socket(unsigned long inode) {
  if (socket_count == socket_room) {
    size_t room = socket_room ? socket_room * 2 : 64;
    unsigned long *larger = realloc(sockets, room * sizeof *larger);
    if (!larger) return;
    sockets = larger;
    socket_room = room;
  }
  sockets[socket_count++] = inode;
}

/* An address of IPv4 is written like one wherever it is met. */
static void shorten(char *address) {
  static const char mapped[] = "0000000000000000FFFF0000";
  size_t size = sizeof mapped - 1;
  if (strncmp(address, mapped, size) == 0) memmove(address, address + size, strlen(address + size) + 1);
}

static size_t read_ends(const char *path, struct end **ends, size_t count) {
  char *line = NULL;
  size_t size = 0;
  FILE *file = fopen(path, "re");
  while (file && getline(&line, &size, file) > 0) {
    struct end end = {0};
    unsigned state;
    unsigned long inode;
    if (sscanf(line, " %*[^:]: %39s %39s %x %*s %*s %*s %*s %*s %lu", end.here, end.there, &state, &inode) != 4) continue;
    if (state == TCP_LISTEN || state == TCP_CLOSE || state == TCP_TIME_WAIT) continue;
    for (size_t i = 0; i < socket_count; i++) end.is_ours |= sockets[i] == inode;
    struct end *more = reallocarray(*ends, count + 1, sizeof end);
    if (!more) break;
    shorten(end.here);
    shorten(end.there);
    *ends = more;
    more[count++] = end;
  }
  if (file) fclose(file);
  free(line);
  return count;
}

/* Whether somebody else has the other end of a connection: that one would not know where it has gone. */
static bool is_connected_to_others(void) {
  struct end *ends = NULL;
  size_t count = socket_count ? read_ends("/proc/net/tcp6", &ends, read_ends("/proc/net/tcp", &ends, 0)) : 0;
  bool others = false;
  for (size_t i = 0; i < count && !others; i++) {
    if (!ends[i].is_ours) continue;
    others = true;
    /* Whoever has no rights can't take a connection along at all. */
    for (size_t j = 0; j < count && others && !getuid(); j++)
      others = !(ends[j].is_ours && strcmp(ends[i].here, ends[j].there) == 0 && strcmp(ends[i].there, ends[j].here) == 0);
  }
  free(ends);
  return others;
}

static int look_at(pid_t pid) {
  char path[64], target[256];
  if (found || is_in_status(pid, "\nState:\tZ")) return 0;
  snprintf(path, sizeof path, "/proc/%d/fd", pid);
  DIR *files = opendir(path);
  if (!files) {
    found = "it lets nobody look at it (not dumpable)";
    return 0;
  }
  for (struct dirent *one; !found && (one = readdir(files));) {
    ssize_t size = readlinkat(dirfd(files), one->d_name, target, sizeof target - 1);
    target[size > 0 ? size : 0] = 0;
    found = trouble_of(target);
    if (strncmp(target, "socket:[", 8) == 0) note_socket(strtoul(target + 8, NULL, 10));
  }
  closedir(files);
  if (!found && getuid() && is_in_status(pid, "\nSeccomp:\t2")) found = "it filters its system calls (seccomp)";
  if (!found && !is_in_status(pid, "\nTracerPid:\t0")) found = "it is being debugged";
  unsigned long mounts = mounts_of(pid); /* of one that has ended there are none */
  if (!found && mounts && mounts != mounts_of(1)) found = "it has namespaces of its own";
  return 0;
}

const char *obstacle(void) {
  found = NULL;
  socket_count = 0;
  each_process(look_at);
  return found || !is_connected_to_others() ? found : "it has an open network connection";
}
