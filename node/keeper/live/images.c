/*
 * An image is a directory with what CRIU writes, and beside it:
 *   live     what else has to be known, a line each
 *   guard    the program at the root of all, byte by byte the same wherever it goes on
 *   shm/     the files in memory
 *   job/     the directory that travels
 *   input    what it had not read yet of a pipe
 *   libraries/ the system's files that it uses, for a node that has other builds (libraries.c)
 *   shm.manifest, job.manifest    what the copies in shm/ and job/ lack (tree.c)
 *   pages, older, changes, changed    what of its memory CRIU does not bring back (memory.c)
 */
#define _GNU_SOURCE
#include "live.h"
#include "remote.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum {
  RESTORE_PATIENCE_S = 120, /* a dump has none: one of six that were killed took its program along */
  WORDS_MAX = 32,
  VERSION = 3,
  COPIED_AT_ONCE = 512,
  DUMPS_MAX = 4,
};

/*
 * Whoever is not uid 0 loses at exec what is not ambient. With CAP_SETUID CRIU would become uid 0, which does not
 * exist here.
 */
static void keep_capabilities(void) {
  struct __user_cap_header_struct head = {_LINUX_CAPABILITY_VERSION_3, 0};
  struct __user_cap_data_struct data[2];
  if (syscall(SYS_capget, &head, data) < 0) return;
  for (int i = 0; i < 2; i++) data[i].inheritable = data[i].permitted;
  if (syscall(SYS_capset, &head, data) < 0) return;
  for (unsigned capability = 0; capability < 64; capability++)
    if (capability != CAP_SETUID && capability != CAP_SETGID && data[capability / 32].permitted & 1u << capability % 32)
      prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_RAISE, capability, 0, 0);
}

static _Noreturn void execute(const char *const *words, const struct wish *wish) {
  char notes[PATH_MAX + 32];
  snprintf(notes, sizeof notes, "XDG_RUNTIME_DIR=%s", NOTES);
  /* CRIU 4.1 does not notice where a machine has no hardware breakpoints; told not to use them it works everywhere. */
  char *environment[] = {(char *)"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", (char *)"LC_ALL=C", notes, (char *)"CRIU_FAULT=130", NULL};
  int nothing = open("/dev/null", O_RDWR);
  sigset_t none;
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, NULL);
  for (int fd = 0; fd < 3; fd++) dup2(nothing, fd);
  if (!wish->root) keep_capabilities();
  /* execvp searches the PATH of this process, which is the job's until it is replaced here. */
  environ = environment;
  execvp(words[0], (char *const *)words);
  _exit(127);
}

static int exit_code(int status) { return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status); }

static int run(const char *const *words, const struct wish *wish) {
  pid_t pid = fork();
  int status = 0;
  if (pid == 0) execute(words, wish);
  while (pid > 0 && waitpid(pid, &status, 0) < 0 && errno == EINTR) continue;
  return pid < 0 ? 126 : exit_code(status);
}

static int run_restore(const char *const *words, const struct wish *wish) {
  pid_t pid = fork();
  if (pid == 0) {
    alarm(RESTORE_PATIENCE_S); /* stays over exec, and its signal is not blocked there */
    raise(SIGSTOP);
    execute(words, wish);
  }
  return pid < 0 ? 126 : exit_code(watch_restore(pid));
}

/* Copies what lies in a directory, without what is Mosey's own; holes stay holes. */
static bool copy_into(const char *from, const char *to, const struct wish *wish) {
  DIR *directory = opendir(from);
  if (!directory) return errno == ENOENT;
  const char *words[COPIED_AT_ONCE + 8] = {"cp", "-a", "--sparse=always", "--reflink=auto", "-t", to, "--"};
  size_t first = 7, count = first;
  bool copied = true;
  struct dirent *one;
  do {
    one = readdir(directory);
    bool is_own = one && (strcmp(one->d_name, ".") == 0 || strcmp(one->d_name, "..") == 0 ||
                          (strcmp(from, SHARED) == 0 && (strcmp(one->d_name, ".mosey") == 0 || strcmp(one->d_name, "job") == 0)));
    char *path = NULL;
    if (one && !is_own && asprintf(&path, "%s/%s", from, one->d_name) > 0) words[count++] = path;
    if (count > first && (!one || count == COPIED_AT_ONCE + 7)) {
      mkdir(to, 0700);
      words[count] = NULL;
      copied &= run(words, wish) == 0;
      while (count > first) free((void *)words[--count]);
    }
  } while (one);
  closedir(directory);
  return copied;
}

static const char *in(const char *directory, const char *name) { return format("%s/%s", directory, name); }

void delete_all(const char *path, const struct wish *wish) {
  const char *words[] = {"rm", "-rf", "--", path, NULL};
  if (access(path, F_OK) == 0) run(words, wish);
}

bool copy_file(const char *from, const char *to) {
  struct stat file;
  off_t offset = 0;
  int in_fd = open(from, O_RDONLY | O_CLOEXEC), out_fd = open(to, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0700);
  bool copied = in_fd >= 0 && out_fd >= 0 && fstat(in_fd, &file) == 0;
  while (copied && offset < file.st_size) copied = sendfile(out_fd, in_fd, &offset, (size_t)(file.st_size - offset)) > 0;
  if (in_fd >= 0) close(in_fd);
  if (out_fd >= 0) close(out_fd);
  return copied;
}

/* ---- what CRIU said ---- */

static const char EXTERNAL_SOCKET[] = "the job uses an external socket";

/* In a user's words, or what it said itself; its first error tells most. */
static const char *reason(const char *log, const char *otherwise) {
  static const struct {
    const char *part, *words;
  } known[] = {{"Connected TCP socket", "the job has an open network connection"},
               {"opt: Operation not supported", "the job uses network sockets, which need CRIU 4.2 or later on this kernel"},
               {"send_fds failed", "the job uses io_uring"},
               {"External socket is used", EXTERNAL_SOCKET},
               {"half of stream unix", EXTERNAL_SOCKET},
               {"No space left", "the disk is full"},
               {"ghost file", "the job still uses a deleted file that is too large to checkpoint"},
               {"doesn't live in IPC ns", "the job uses System V shared memory"},
               {"packetized mode", "the job uses a pipe in packet mode (O_DIRECT)"}};
  static char said[512];
  char *line = NULL;
  size_t size = 0;
  const char *found = NULL;
  FILE *file = fopen(log, "re");
  while (!found && file && getline(&line, &size, file) > 0) {
    char *error = strstr(line, "Error (");
    if (!error || strstr(line, "RLIMIT_NOFILE") || strstr(line, "net: Unexpected error")) continue; /* of no consequence */
    for (size_t i = 0; !found && i < sizeof known / sizeof *known; i++)
      if (strstr(error, known[i].part)) found = known[i].words;
    char *text = strstr(error, "): ");
    if (found || !text) continue;
    snprintf(said, sizeof said, "CRIU failed: %s", text + 3);
    said[strcspn(said, "\n")] = 0;
    found = said;
  }
  if (file) fclose(file);
  free(line);
  return found ? found : otherwise;
}

/* Root takes connections along, of which both ends stand still with it. */
static size_t add_rights(const struct wish *wish, const char **words) {
  if (wish->root) {
    words[0] = "--tcp-established", words[1] = "--network-lock", words[2] = "skip";
    return 3;
  }
  words[0] = "--unprivileged";
  return 1;
}

/* ---- writing one ---- */

static pid_t last_pid(void) {
  int pid = 0;
  FILE *file = fopen("/proc/sys/kernel/ns_last_pid", "re");
  if (file && fscanf(file, "%d", &pid) != 1) pid = 0;
  if (file) fclose(file);
  return pid;
}

static bool write_notes(const struct wish *wish, const char *directory, const struct image *image, const struct snapshot *snapshot,
                        struct image_request request) {
  FILE *file = fopen(in(directory, "live"), "we");
  if (!file) return false;
  fprintf(file, "version %d\nlast-pid %d\nmonotonic-ns %ld\nboottime-ns %ld\nstarted-ns %ld\n", VERSION, image->last_pid, image->monotonic_ns,
          image->boottime_ns, image->started_ns);
  for (int i = 0; i < 3; i++)
    if (*image->streams[i]) fprintf(file, "stream-%d %s\n", i, image->streams[i]);
  EACH(pid, image->stopped.pids) fprintf(file, "stopped %d\n", *pid);
  waits_write_notes(file);
  attributes_write_notes(file, snapshot);
  files_write_notes(file, snapshot, wish->directory);
  scratch_write_notes(file, snapshot, image->started_ns, wish->directory);
  bool written = (!request.carries_libraries || libraries_write(file, directory, snapshot, request.older)) && !ferror(file);
  return fclose(file) == 0 && written;
}

/* Copies what lies in a pipe, which keeps it: should the program go on here, it still reads it. */
static bool copy_input(int pipe, const char *to) {
  int size = 0, copy[2];
  static char bytes[PIPE_BYTES];
  if (pipe < 0 || ioctl(pipe, FIONREAD, &size) < 0 || size == 0) return true;
  if (pipe2(copy, O_CLOEXEC) < 0) return false;
  fcntl(copy[1], F_SETPIPE_SZ, PIPE_BYTES);
  int file = open(to, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
  bool copied = file >= 0 && tee(pipe, copy[1], (size_t)size, 0) == size;
  for (ssize_t left = size, got; copied && left > 0; left -= got) {
    got = read(copy[0], bytes, sizeof bytes);
    copied = got > 0 && write(file, bytes, (size_t)got) == got;
  }
  if (file >= 0) close(file);
  close(copy[0]);
  close(copy[1]);
  return copied;
}

bool put_input_back(const char *images, int stream) {
  static char bytes[PIPE_BYTES];
  int file = open(in(images, "input"), O_RDONLY | O_CLOEXEC);
  if (file < 0) return true;
  char held[32];
  snprintf(held, sizeof held, "/proc/self/fd/%d", stream);
  int pipe = open(held, O_WRONLY | O_CLOEXEC);
  fcntl(pipe, F_SETPIPE_SZ, PIPE_BYTES);
  ssize_t size = read(file, bytes, sizeof bytes);
  bool put = pipe >= 0 && size >= 0 && write(pipe, bytes, (size_t)size) == size;
  if (pipe >= 0) close(pipe);
  close(file);
  return put;
}

static const char *dump(const struct wish *wish, pid_t root, const char *directory, const struct snapshot *snapshot) {
  char number[16];
  snprintf(number, sizeof number, "%d", root);
  const char *words[WORDS_MAX] = {wish->criu, "dump", "-t", number, "-D", directory, "-o", "dump.log", "-v2", "--leave-stopped",
                                  "--file-locks", "--link-remap", "--ghost-limit", "64M"};
  add_rights(wish, words + 14);
  int status = run(words, wish);
  if (status == 127) return format("cannot start CRIU: no such program: %s", wish->criu);
  const char *why = status == 0 ? NULL : reason(in(directory, "dump.log"), "CRIU failed to write the checkpoint");
  unlink(in(directory, "dump.log"));
  return why == EXTERNAL_SOCKET ? external_socket_obstacle(snapshot) : why;
}

/* Lists one of the job's private trees, and copies it into the image unless it is moved there later. */
static const char *save_tree(const struct wish *wish, const char *root, const char *directory, const char *name, bool copies) {
  char copy[PATH_MAX], manifest[PATH_MAX];
  snprintf(copy, sizeof copy, "%s/%s", directory, name);
  snprintf(manifest, sizeof manifest, "%s/%s.manifest", directory, name);
  const char *why = tree_write_manifest(root, manifest);
  if (why || !copies) return why;
  if (!copy_into(root, copy, wish)) return format("cannot copy the job's files in %s; the disk may be full", root);
  tree_reduce(copy, manifest);
  return NULL;
}

/*
 * CRIU reads a process's pending signals before its timers, so the image has no trace of a timer that expires in
 * between. The dump is therefore repeated if a signal has arrived. The signal stays pending, so it causes one repeat.
 */
static const char *dump_with_all_signals(const struct wish *wish, pid_t root, const char *directory, const struct snapshot *snapshot,
                                         bool hides_memory, int *hidden) {
  for (int dumps = 0; dumps < DUMPS_MAX; dumps++) {
    delete_all(directory, wish);
    if (mkdir(directory, 0700) < 0) return because("cannot write the checkpoint", errno);
    *hidden = hides_memory ? memory_hide(directory) : 0;
    int pending = count_pending_signals();
    if (!await_stop()) return NOT_STOPPED;
    discard_stop_signals();
    waits_hold_signals();
    if (!await_stop()) return NOT_STOPPED;
    const char *why = dump(wish, root, directory, snapshot);
    if (why || count_pending_signals() == pending) return why;
  }
  return "the job kept receiving signals during the checkpoint; try again";
}

const char *image_write(const struct wish *wish, pid_t root, struct image *image, const struct snapshot *snapshot, struct image_request request,
                        int input) {
  char made[PATH_MAX];
  snprintf(made, sizeof made, "%s/.image", wish->images);
  int hidden = 0;
  const char *why = dump_with_all_signals(wish, root, made, snapshot, request.older != NULL, &hidden);
  /* Timers ran until CRIU read their remaining time. With an earlier clock reading, they would expire early. */
  clocks_save(image);
  image->last_pid = last_pid();
  if (request.older && (why || !memory_write(made, request.older, hidden))) {
    request.older = NULL;
    return image_write(wish, root, image, snapshot, request, input);
  }
  if (!why) why = save_tree(wish, SHARED, made, "shm", true);
  if (!why && wish->travels) why = save_tree(wish, TRAVELS, made, "job", !request.ends);
  if (!why && !(copy_file(GUARD, in(made, "guard")) && write_notes(wish, made, image, snapshot, request) && copy_input(input, in(made, "input"))))
    why = because("cannot write the checkpoint", errno);
  if (!why && request.carries_locks) why = locks_park(wish->export, made, snapshot);
  if (!why && wish->export) why = mount_mark(wish->export, made);
  if (!why) delete_all(in(wish->images, "commit"), wish);
  if (!why && rename(made, in(wish->images, "commit")) < 0) why = because("cannot rename the finished checkpoint", errno);
  if (why) delete_all(made, wish);
  return why;
}

const char *image_take_directory(const struct wish *wish) {
  if (!wish->travels) return NULL;
  if (rename(wish->travels, in(wish->images, "commit/job")) < 0) return because("cannot move the job's directory into the checkpoint", errno);
  tree_reduce(in(wish->images, "commit/job"), in(wish->images, "commit/job.manifest"));
  return NULL;
}

/* ---- resuming from one ---- */

bool image_exists(const char *directory) { return access(in(directory, "live"), F_OK) == 0; }

static bool read_note(const char *name, char *value, const char *directory, struct image *image) {
  if (strcmp(name, "uses") == 0) return files_read_note(value);
  if (strcmp(name, "file") == 0) return files_read_legacy_note(value);
  if (strcmp(name, "library") == 0) return libraries_read_note(value);
  if (strcmp(name, "program") == 0) return libraries_read_legacy_note(value, directory);
  if (strcmp(name, "scratch") == 0) return scratch_read_note(value);
  if (strcmp(name, "call") == 0) waits_read_note(value);
  if (strcmp(name, "wipe-on-fork") == 0) attributes_read_wipe_on_fork(value);
  if (strcmp(name, "scheduling") == 0) attributes_read_scheduling(value);
  if (strcmp(name, "last-pid") == 0) image->last_pid = atoi(value);
  if (strcmp(name, "monotonic-ns") == 0) image->monotonic_ns = atoll(value);
  if (strcmp(name, "boottime-ns") == 0) image->boottime_ns = atoll(value);
  if (strcmp(name, "started-ns") == 0) image->started_ns = atoll(value);
  if (strcmp(name, "stopped") == 0) *APPEND(image->stopped.pids) = atoi(value);
  if (starts_with(name, "stream-") && name[7] >= '0' && name[7] <= '2') snprintf(image->streams[name[7] - '0'], sizeof *image->streams, "%.60s", value);
  return true;
}

const char *image_read(const char *directory, struct image *image) {
  FILE *file = fopen(in(directory, "live"), "re");
  if (!file) return because("cannot read the checkpoint", errno);
  char *line = NULL;
  size_t capacity = 0;
  int version = 0;
  bool is_sound = fscanf(file, "version %d ", &version) == 1 && version >= 1 && version <= VERSION;
  while (is_sound && getline(&line, &capacity, file) > 0) {
    char *value = line;
    line[strcspn(line, "\n")] = 0;
    const char *name = strsep(&value, " ");
    is_sound = value && read_note(name, value, directory, image);
  }
  fclose(file);
  free(line);
  return is_sound ? NULL : version > VERSION ? "the checkpoint is from a newer version of Mosey" : "the checkpoint is damaged";
}

static pid_t only_child(void) {
  int pid = -1;
  FILE *file = fopen("/proc/self/task/1/children", "re");
  if (file && fscanf(file, "%d", &pid) != 1) pid = -1;
  if (file) fclose(file);
  return pid;
}

static const char *restore_files(const struct wish *wish, struct image *image) {
  const char *source = wish->source;
  char shm[PATH_MAX];
  snprintf(shm, sizeof shm, "%s/shm", source);
  if (!copy_file(in(source, "guard"), GUARD) || !copy_into(shm, SHARED, wish)) return "cannot restore the job's files in " SHARED;
  const char *why = tree_rebuild(SHARED, in(source, "shm.manifest"));
  if (!why && wish->travels) why = tree_rebuild(TRAVELS, in(source, "job.manifest"));
  if (!why && !memory_prepare(source)) why = "the checkpoint is damaged";
  if (!why) why = libraries_restore(source);
  if (!why) why = scratch_check();
  if (!why) why = files_restore(wish->shares_directory ? wish->directory : NULL, &image->is_stale);
  if (!why && !criu_apply_edits(source)) why = "the checkpoint is damaged";
  libraries_forget();
  return why;
}

const char *image_restore(const struct wish *wish, struct image *image, const int streams[3], pid_t *root) {
  const char *why = locks_check_host(wish);
  if (!why) why = restore_files(wish, image);
  if (why) return why;
  const char *words[WORDS_MAX] = {wish->criu, "restore", "-D", wish->source, "-o", "restore.log", "-v2", "-d", "-S", "--file-locks"};
  size_t count = 10;
  char inherited[3][96];
  count += add_rights(wish, words + count);
  for (int i = 0; i < 3; i++) {
    if (!*image->streams[i]) continue;
    snprintf(inherited[i], sizeof *inherited, "fd[%d]:%s", streams[i], image->streams[i]);
    words[count++] = "--inherit-fd";
    words[count++] = inherited[i];
  }
  if (run_restore(words, wish) != 0) return reason(in(wish->source, "restore.log"), "CRIU failed to restore the job");
  *root = only_child();
  /* CRIU only queues a SIGSTOP. Tracing a process before it has stopped would swallow that signal. */
  if (!await_stop()) return "timed out waiting for the restored processes to pause";
  if (!memory_fill()) return "cannot restore the job's memory";
  return *root > 0 ? attributes_restore() : "CRIU failed to restore the job";
}

/* The directory itself stays, for the next image. */
void image_delete(const struct wish *wish) {
  delete_all(wish->images, wish);
  mkdir(wish->images, 0700);
}
