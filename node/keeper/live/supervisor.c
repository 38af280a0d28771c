/*
 * The first process of the namespaces in which a program runs. It furnishes them, starts the program or brings it back,
 * and obeys: orders from the daemon come over descriptor 3, a line each.
 *
 *   save  stop all, write an image, end           answered by: saved, then the end with status 85
 *         "save PATH": only what has changed since that older image
 *   keep  stop all, write an image, let go on     answered by: kept, which is read before it goes on
 *   carry the next image has the system's libraries and programs in it, for a node that has others
 *   locks the next save may take the job's locks on its home's files along
 *
 * Where its input is a pipe, "input" is said once all stands still; the daemon answers "all" when it has nothing on its
 * way to it any more. Each may be answered by "unable WHY": then the program runs on as if nothing had been.
 */
#define _GNU_SOURCE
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
  ORDERS = 3,
  ORDER_BYTES = PATH_MAX + 32,
  FIRST_FREE_FD = 10,
  FIRST_PID_MIN = 1000,
  PIDS_PER_TASK = 211, /* a prime, like the two below, so that consecutive tasks never get the same first PID */
  FIRST_PIDS_FEW = 15013,
  FIRST_PIDS_MANY = 2000003,
  INPUT_PATIENCE_MS = 5000,
  OUTPUT_PATIENCE_MS = 500, /* its home may take nothing now, and meanwhile it stands still */
};

static const struct wish *wish;
static int outer;
static int orders = ORDERS; /* -1: none will come */
static int streams[3];
static char stream_names[3][64];
static pid_t root; /* of what is dumped: the guard */
static int64_t started_ns;

static void tell_end(int status) {
  struct word word = {HAS_ENDED, status};
  while (send(outer, &word, sizeof word, MSG_NOSIGNAL) < 0 && errno == EINTR) continue;
}

static _Noreturn void end_with(int exit_code) {
  tell_end(exit_code << 8);
  _exit(0);
}

/* ---- furnishing ---- */

static bool bind_file(const char *from, const char *to) {
  int fd = open(to, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
  if (fd >= 0) close(fd);
  return mount(from, to, NULL, MS_BIND, NULL) == 0;
}

static bool bind_directory(const char *from, const char *to) {
  mkdir(to, 0700);
  return mount(from, to, NULL, MS_BIND, NULL) == 0;
}

/* What was opened outside of these mounts can't be put into an image: a pipe can, which is in none. */
static bool open_again(int stream) {
  char held[32], path[PATH_MAX];
  snprintf(held, sizeof held, "/proc/self/fd/%d", streams[stream]);
  ssize_t size = readlink(held, path, sizeof path - 1);
  path[size > 0 ? size : 0] = 0;
  if (*path != '/') return true;
  int flags = fcntl(streams[stream], F_GETFL), again = open(stream == 0 && wish->input_file ? INPUT : path, (flags & (O_ACCMODE | O_APPEND)) | O_CLOEXEC | O_NOCTTY);
  if (again < 0) return false;
  lseek(again, lseek(streams[stream], 0, SEEK_CUR), SEEK_SET);
  dup3(again, streams[stream], O_CLOEXEC);
  close(again);
  return true;
}

/* CRIU keeps there what it has learnt of the kernel, which takes it longer than a dump; it wants a directory in memory. */
static int open_notes(void) {
  char path[64];
  struct stat found;
  snprintf(path, sizeof path, NOTES_OUTSIDE, getuid());
  mkdir(path, 0700);
  int notes = open(path, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
  if (notes < 0 || (fstat(notes, &found) == 0 && found.st_uid == getuid() && !(found.st_mode & 022))) return notes;
  close(notes); /* somebody else's */
  return -1;
}

/* Returns what failed, or NULL. */
static const char *furnish(void) {
  /* As a slave, the job sees what the machine mounts later. Automounts depend on that. */
  if (mount("none", "/", NULL, MS_REC | MS_SLAVE, NULL) < 0) return because("cannot mount in a user namespace", errno);
  if (mount("proc", "/proc", "proc", MS_NOSUID | MS_NODEV | MS_NOEXEC, NULL) < 0) return "cannot mount a private /proc for the job";
  /* The machine's terminals have a group that is not known here. Without any a program can run all the same. */
  if (mount("devpts", "/dev/pts", "devpts", MS_NOSUID | MS_NOEXEC, "newinstance,ptmxmode=0666,mode=0620") == 0) bind_file("/dev/pts/ptmx", "/dev/ptmx");
  /* Bound before they are covered: they may lie in what is covered. */
  int notes = open_notes();
  if (mount("tmpfs", SHARED, "tmpfs", MS_NOSUID | MS_NODEV, "mode=1777") < 0) return "cannot mount a private " SHARED " for the job";
  if (mkdir(OWN, 0700) < 0) return "cannot create " OWN;
  char held[64];
  snprintf(held, sizeof held, "/proc/self/fd/%d", notes);
  if (notes >= 0) bind_directory(held, NOTES);
  if (notes >= 0) close(notes);
  if (wish->travels) mkdir(wish->travels, 0700);
  if (wish->travels && !bind_directory(wish->travels, TRAVELS)) return format("cannot bind-mount the job's directory %s", wish->travels);
  if (wish->input_file && !bind_file(wish->input_file, INPUT)) return format("cannot bind-mount the job's stdin file %s", wish->input_file);
  for (int i = 0; i < 3; i++)
    if (!open_again(i)) return "cannot reopen the job's stdin, stdout or stderr";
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
  for (const char *at = id; number && at < (task ? number + strlen(number) : number); at++) base = (base ^ (unsigned char)*at) * 0x100000001b3u;
  uint64_t index = task ? strtoull(task, NULL, 10) : number ? strtoull(number + 1, NULL, 10) : 0;
  int pid_max = 0;
  FILE *limit = fopen("/proc/sys/kernel/pid_max", "re");
  if (limit && fscanf(limit, "%d", &pid_max) != 1) pid_max = 0;
  if (limit) fclose(limit);
  uint64_t range = pid_max > 2 * FIRST_PIDS_MANY ? FIRST_PIDS_MANY : FIRST_PIDS_FEW;
  return FIRST_PID_MIN + (pid_t)((base % range + index % range * PIDS_PER_TASK) % range);
}

/* ---- starting it ---- */

static int is_program(const char *path) {
  struct stat file;
  if (stat(path, &file) < 0) return errno;
  return S_ISREG(file.st_mode) && access(path, X_OK) == 0 ? 0 : EACCES;
}

int find_program(const char *name, char *path) {
  if (strchr(name, '/')) {
    snprintf(path, PATH_MAX, "%s", name);
    return is_program(path);
  }
  int error = ENOENT;
  const char *element = getenv("PATH");
  if (!element) element = "/usr/local/bin:/usr/bin:/bin";
  while (*name) {
    size_t size = strcspn(element, ":");
    snprintf(path, PATH_MAX, "%.*s%s%s", (int)size, element, size ? "/" : "", name);
    int found = is_program(path);
    if (found == 0) return 0;
    if (found == EACCES) error = EACCES;
    if (!element[size]) break;
    element += size + 1;
  }
  return error;
}

/* What lies in the directory that travels is called there as it is everywhere. */
static char *name_inside(char *path) {
  size_t size = wish->travels ? strlen(wish->travels) : 0;
  char *name = NULL;
  bool is_there = size && strncmp(path, wish->travels, size) == 0 && (!path[size] || path[size] == '/');
  return is_there && asprintf(&name, "%s%s", TRAVELS, path + size) > 0 ? name : path;
}

static void settle(void) {
  char *directory = name_inside(wish->directory);
  if (directory != wish->directory && chdir(directory) == 0) setenv("PWD", directory, 1);
  if (access(TRAVELS "/tmp", X_OK) == 0) setenv("TMPDIR", TRAVELS "/tmp", 1);
}

/* Returns when the program is there, for one that has not called exec yet can't be moved; 0 or an errno. */
static int begin(void) {
  char file[PATH_MAX], number[16];
  int gate[2], count = 0;
  if (!copy_file(wish->guard, GUARD)) return EIO;
  settle();
  for (; wish->words[count]; count++) wish->words[count] = name_inside(wish->words[count]);
  int error = find_program(wish->words[0], file);
  if (error) return error;
  if (pipe(gate) < 0) return errno;
  fcntl(gate[0], F_SETFD, FD_CLOEXEC);
  snprintf(number, sizeof number, "%d", gate[1]);
  char **words = calloc((size_t)count + 4, sizeof *words);
  words[0] = (char *)GUARD, words[1] = number, words[2] = file;
  memcpy(words + 3, wish->words, (size_t)count * sizeof *words);
  root = fork();
  if (root == 0) {
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    setsid(); /* CRIU asks it of whom it dumps */
    for (int fd = 0; fd < 3; fd++) dup2(streams[fd], fd);
    unsetenv("MOSEY_FENCE"); /* whose it is says the outer process: this one may go to another node's */
    execv(GUARD, words);
    error = errno;
    if (write(gate[1], &error, sizeof error) < 0) _exit(126);
    _exit(127);
  }
  close(gate[1]);
  free(words);
  error = 0;
  while (read(gate[0], &error, sizeof error) < 0 && errno == EINTR) continue;
  close(gate[0]);
  return root < 0 ? EAGAIN : error;
}

static const char *bring_back(struct image *image) {
  int inherited[3];
  for (int i = 0; i < 3; i++) inherited[i] = fcntl(streams[i], F_DUPFD, FIRST_FREE_FD);
  const char *why = image_restore(wish, image, inherited, &root);
  for (int i = 0; i < 3; i++) close(inherited[i]);
  if (!why && !put_input_back(wish->source, streams[0])) why = "cannot restore the job's unread stdin";
  /* CRIU has run with the lowest PIDs, which the job never has: after a wrap-around the kernel starts at 300. */
  if (!why) why = set_last_pid(image->last_pid);
  if (!why) why = locks_adopt(wish, &image->is_stale);
  if (why) return why;
  image_delete(wish);
  resume_all(&image->stopped);
  return NULL;
}

/* ---- orders ---- */

/* The next order; false when there is none in time. */
static bool next_order(char order[ORDER_BYTES], int patience_ms) {
  static char text[2 * ORDER_BYTES];
  static size_t held;
  while (true) {
    char *end = memchr(text, '\n', held);
    if (end) {
      *end = 0;
      snprintf(order, ORDER_BYTES, "%.*s", ORDER_BYTES - 1, text);
      held -= (size_t)(end + 1 - text);
      memmove(text, end + 1, held);
      return true;
    }
    struct pollfd polled = {orders, POLLIN, 0};
    if (poll(&polled, 1, patience_ms) <= 0) return false;
    ssize_t got = read(orders, text + held, sizeof text - held);
    if (got <= 0) {
      orders = -1; /* nobody will ask it for anything any more */
      return false;
    }
    held += (size_t)got;
  }
}

/* What was sent to it lies in its pipe, all of it. */
static bool has_all_input(void) {
  char order[ORDER_BYTES];
  if (!*stream_names[0]) return true;
  fcntl(streams[0], F_SETPIPE_SZ, PIPE_BYTES);
  answer("input");
  return next_order(order, INPUT_PATIENCE_MS) && strcmp(order, "all") == 0;
}

/* Only in a pipe does anything wait: of a file the kernel would tell what others have added. */
static int bytes_waiting(int stream) {
  int waiting = 0;
  if (*stream_names[stream]) ioctl(streams[stream], FIONREAD, &waiting);
  return waiting;
}

/* What it has written has been taken: then it is known what belongs to the image. */
static bool is_output_taken(void) {
  for (int waited = 0; waited < OUTPUT_PATIENCE_MS; waited++) {
    if (bytes_waiting(1) + bytes_waiting(2) == 0) return true;
    usleep(1000);
  }
  return false;
}

static void end_all(void) {
  kill(-1, SIGKILL);
  while (waitpid(-1, NULL, 0) > 0 || errno == EINTR) continue;
}

static void image_of(struct image_request request) {
  struct image image = {.started_ns = started_ns};
  struct snapshot snapshot = {0};
  memcpy(image.streams, stream_names, sizeof stream_names);
  const char *why = prepare_checkpoint(wish, request.carries_locks, &image.stopped, &snapshot);
  if (!why && !request.ends && !is_output_taken()) why = "the home node is not accepting the job's output right now";
  if (!why && !has_all_input()) why = "the job's stdin is still being transferred";
  if (!why) why = image_write(wish, root, &image, &snapshot, request, *stream_names[0] ? streams[0] : -1);
  snapshot_free(&snapshot);
  if (!why && request.ends) {
    end_all();
    why = image_take_directory(wish);
    answer(why ? "lost %s" : "saved", why);
    end_with(why ? STATUS_FAILED : STATUS_SAVED);
  }
  if (why) {
    answer("unable %s", why);
    if (request.carries_locks) mount_command(wish->export, "stay");
  } else {
    /* The daemon counts all output before this answer as part of the image, so none may overtake it. */
    answer("kept");
    await_answers_taken();
  }
  resume_all(&image.stopped);
}

static void obey(void) {
  static bool carries_libraries, carries_locks;
  char order[ORDER_BYTES];
  while (next_order(order, 0)) {
    bool saves = strncmp(order, "save", 4) == 0;
    if (strcmp(order, "carry") == 0) carries_libraries = true;
    if (strcmp(order, "locks") == 0) carries_locks = wish->export;
    if (!saves && strcmp(order, "keep") != 0) continue;
    image_of((struct image_request){saves, carries_libraries, saves && carries_locks, saves && order[4] == ' ' ? order + 5 : NULL});
    carries_libraries = carries_locks = false;
  }
}

/* The guard's first child, which leads a session of its own; 0 when it has ended. */
static pid_t program(void) {
  char path[64];
  int pid = 0;
  snprintf(path, sizeof path, "/proc/%d/task/%d/children", root, root);
  FILE *file = fopen(path, "re");
  if (file && fscanf(file, "%d", &pid) != 1) pid = 0;
  if (file) fclose(file);
  return pid;
}

static void pass_on_signal(void) {
  struct word word;
  ssize_t size = recv(outer, &word, sizeof word, MSG_DONTWAIT);
  if (size == 0) _exit(0);
  if (size != sizeof word || word.what != SIGNAL_IT) return;
  pid_t pid = program();
  if (pid > 1 && kill(-pid, word.value) < 0) kill(pid, word.value);
}

/* Within its session alone its nice value counts; against the daemon that of the session does. */
static void lower_session(void) {
  char path[64], value[16];
  int nice = getpriority(PRIO_PROCESS, 0);
  snprintf(path, sizeof path, "/proc/%d/autogroup", program());
  snprintf(value, sizeof value, "%d", nice);
  if (nice > 0) write_text(path, value);
}

static void reap(void) {
  int status;
  pid_t pid;
  while ((pid = waitpid(-1, &status, WNOHANG)) > 0)
    if (pid == root) {
      tell_end(status);
      _exit(0);
    }
}

_Noreturn void inside(const struct wish *given, int to_outer) {
  wish = given;
  outer = to_outer;
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  setsid(); /* what is sent to the outer one's group comes by way of it */
  for (int i = 0; i < 3; i++) {
    streams[i] = fcntl(i, F_DUPFD_CLOEXEC, FIRST_FREE_FD);
    char path[32];
    snprintf(path, sizeof path, "/proc/self/fd/%d", i);
    ssize_t size = readlink(path, stream_names[i], sizeof *stream_names - 1);
    if (size < 0 || strncmp(stream_names[i], "pipe:", 5) != 0) *stream_names[i] = 0;
  }
  struct image image = {.started_ns = now_ns(CLOCK_REALTIME_COARSE)};
  bool goes_on = image_exists(wish->source);
  const char *why = goes_on ? image_read(wish->source, &image) : NULL;
  started_ns = image.started_ns;
  if (!why && goes_on && wish->travels) {
    char job[PATH_MAX];
    snprintf(job, sizeof job, "%s/job", wish->source);
    if (access(job, F_OK) == 0 && (delete_all(wish->travels, wish), rename(job, wish->travels)) < 0) why = because("cannot move the job's directory out of the checkpoint", errno);
  }
  if (!why) why = furnish();
  if (!why) why = clocks_restore(&image);
  if (!why && !goes_on) why = set_last_pid(first_pid());
  int error = 0;
  if (!why && goes_on) why = bring_back(&image);
  if (!why && !goes_on) error = begin();
  if (error) answer("refused %d", error);
  if (why) answer(image.is_stale ? "stale %s" : "lost %s", why);
  if (error || why) end_with(STATUS_FAILED);
  answer("up");
  lower_session();
  for (int i = 0; i < 3; i++) close(i);

  sigset_t children;
  sigemptyset(&children);
  sigaddset(&children, SIGCHLD);
  int signals = signalfd(-1, &children, SFD_CLOEXEC | SFD_NONBLOCK);
  while (true) {
    reap();
    struct pollfd polled[3] = {{signals, POLLIN, 0}, {outer, POLLIN, 0}, {orders, POLLIN, 0}};
    poll(polled, 3, -1);
    struct signalfd_siginfo told;
    while (read(signals, &told, sizeof told) > 0) continue;
    if (polled[1].revents) pass_on_signal();
    if (polled[2].revents) obey();
  }
}
