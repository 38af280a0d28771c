/* Tests for live migration support with a real checkpoint and restore, because simpler checks give false positives. */
#define _GNU_SOURCE
#include "../view/view.h"
#include "live.h"
#include "registers.h"
#include "remote.h"

#include <cpuid.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

enum { COMMAND_FD = 3, REPLY_FD = 4, FIRST_FREE_FD = 10 };

static char last_reply[512];
static bool has_timed_out;

struct trial {
  pid_t pid;
  int commands, replies, timeout_ms;
};

static struct trial start_trial(const struct options *options, const char *images, const char *memory_socket) {
  int commands[2] = {-1, -1}, replies[2] = {-1, -1};
  struct trial trial = {-1, -1, -1, 0};
  if (pipe2(commands, O_CLOEXEC) == 0 && pipe2(replies, O_CLOEXEC) == 0)
    trial = (struct trial){fork(), commands[1], replies[0], options->probe_timeout_ms};
  if (trial.pid < 0) snprintf(last_reply, sizeof last_reply, "lost cannot start the test migration: %s", strerror(errno));
  if (trial.pid == 0) {
    int null_fd = open("/dev/null", O_RDWR | O_CLOEXEC), command_fd = fcntl(commands[0], F_DUPFD_CLOEXEC, FIRST_FREE_FD),
        reply_fd = fcntl(replies[1], F_DUPFD_CLOEXEC, FIRST_FREE_FD);
    for (int fd = 0; fd < 3; fd++) dup2(null_fd, fd);
    dup2(command_fd, COMMAND_FD);
    dup2(reply_fd, REPLY_FD);
    const char *option = memory_socket ? format("-r%s", memory_socket) : "--";
    execl("/proc/self/exe", "mosd-live", "-c", options->criu, "-g", options->guard, "-x/", option, images, "sleep", "60", (char *)NULL);
    _exit(127);
  }
  close(commands[0]);
  close(replies[1]);
  return trial;
}

/* Whether the expected reply arrives before the timeout. Stores the actual reply in last_reply. */
static bool expect_reply(const struct trial *trial, const char *expected) {
  size_t size = 0;
  struct pollfd polled = {trial->replies, POLLIN, 0};
  if (trial->pid < 0) return false;
  memset(last_reply, 0, sizeof last_reply);
  while (!strchr(last_reply, '\n')) {
    if (poll(&polled, 1, trial->timeout_ms) <= 0) {
      has_timed_out = true;
      break;
    }
    ssize_t received = read(trial->replies, last_reply + size, size < sizeof last_reply - 1);
    if (received <= 0) break;
    size += (size_t)received;
  }
  last_reply[strcspn(last_reply, "\n")] = 0;
  return strcmp(last_reply, expected) == 0;
}

/* Directly after its exec, a program has not yet used the kernel features that its C library needs. */
static bool await_sleep(const struct trial *trial) {
  pid_t supervisor = program_of(trial->pid), program = program_of(program_of(supervisor));
  for (int waited = 0; program && strchr("RD", state_of(program)) && !has_timed_out; waited++) {
    has_timed_out = waited >= trial->timeout_ms;
    usleep(1000);
  }
  return !has_timed_out;
}

/* glibc 2.35 and later use restartable sequences, and a job can bring such a library to any node. Distributions backport the request. */
static bool hides_restartable_sequences(void) {
  if (syscall(SYS_rseq, NULL, 0, 0, 0) < 0 && errno == ENOSYS) return false;
  pid_t child = fork();
  if (child == 0) _exit(pause());
  bool is_hidden = child > 0 && attach(child, 0) && rseq_address(child) < 0;
  if (child > 0 && kill(child, SIGKILL) == 0) waitpid(child, NULL, 0);
  return is_hidden;
}

static void stop_trial(const struct trial *trial) {
  close(trial->commands);
  close(trial->replies);
  if (trial->pid < 0) return; /* the trial did not start, and kill(-1) would signal every process */
  kill(trial->pid, SIGKILL);
  while (waitpid(trial->pid, NULL, 0) < 0 && errno == EINTR) continue;
}

/* Plays both daemons: passes data between the first two connections. */
static _Noreturn void relay(int listener) {
  struct pollfd ends[2] = {{.events = POLLIN}, {.events = POLLIN}};
  char bytes[PAGE];
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  for (int i = 0; i < 2; i++) ends[i].fd = accept(listener, NULL, NULL);
  while (poll(ends, 2, -1) > 0) {
    int from = ends[0].revents ? 0 : 1;
    ssize_t size = read(ends[from].fd, bytes, sizeof bytes);
    if (size <= 0 || write(ends[1 - from].fd, bytes, (size_t)size) != size) break;
  }
  _exit(0);
}

static pid_t start_relay(const struct sockaddr_un *address) {
  int listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  pid_t pid = listener >= 0 && bind(listener, (const struct sockaddr *)address, sizeof *address) == 0 && listen(listener, 2) == 0 ? fork() : -1;
  if (pid == 0) relay(listener);
  if (listener >= 0) close(listener);
  return pid;
}

static bool await_copy(const struct trial *source) {
  while (!expect_reply(source, "copied 1"))
    if (!starts_with(last_reply, "copying ")) return false;
  return true;
}

/* A direct migration depends on CRIU's internals. The test program's heap and stack are large enough to be copied. */
static bool migrates_directly(const struct options *options, const struct trial *source, const char *directory) {
  struct sockaddr_un address = {.sun_family = AF_UNIX};
  char images[PATH_MAX];
  struct stat placement;
  snprintf(address.sun_path, sizeof address.sun_path, "%s/socket", directory);
  snprintf(images, sizeof images, "%s/commit", directory);
  pid_t relay_pid = start_relay(&address);
  if (relay_pid < 0) return false;
  struct trial target = start_trial(options, images, address.sun_path);
  bool has_migrated = dprintf(source->commands, "copy 1 %s\n", address.sun_path) > 0 && await_copy(source) &&
                      dprintf(source->commands, "hold\nsave\n") > 0 && expect_reply(source, "held") &&
                      stat(format("%s/" PLACEMENT_FILE, images), &placement) == 0 && placement.st_size > 0 &&
                      dprintf(target.commands, "restore\n") > 0 && expect_reply(&target, "up");
  stop_trial(&target);
  kill(relay_pid, SIGKILL);
  waitpid(relay_pid, NULL, 0);
  has_timed_out = false; /* live migration works without this */
  return has_migrated;
}

static int delete_entry(const char *path, const struct stat *file, int kind, struct FTW *position) {
  (void)file, (void)kind, (void)position;
  return remove(path);
}

static const char INSTALL_CRIU[] = "install criu, version 4 or later; libexec/get-criu of this installation downloads it or names the command";

static const char *suggest_fix(const char *reason) {
  static const struct {
    const char *pattern, *fix;
  } known[] = {{"no such program", INSTALL_CRIU},
               {"namespace", NAMESPACE_FIX},
               {"private /proc", "start the daemon outside the container, or in a container that does not mask parts of /proc"},
               {"CRIU", INSTALL_CRIU}};
  for (size_t i = 0; i < sizeof known / sizeof *known; i++)
    if (strstr(reason, known[i].pattern)) return known[i].fix;
  return "";
}

/* A successful probe is cached until a reboot, or until CRIU or mosd-live changes. Returns NULL if there is no cache. */
static const char *result_cache_path(const struct options *options) {
  static char path[128];
  char criu_path[PATH_MAX];
  struct stat criu, self, cache;
  snprintf(path, sizeof path, HOST_CACHE_DIR, getuid());
  bool is_ours = lstat(path, &cache) == 0 && cache.st_uid == getuid() && !(cache.st_mode & 022);
  if (!is_ours || find_program(options->criu, criu_path) || stat(criu_path, &criu) < 0 || stat("/proc/self/exe", &self) < 0) return NULL;
  size_t size = strlen(path);
  snprintf(path + size, sizeof path - size, "/able-%lld-%lld", (long long)criu.st_mtime, (long long)self.st_mtime);
  return path;
}

/* Returns the version that `criu --version` prints, or "". */
static const char *version_of(const char *criu) {
  static char version[32];
  char line[128];
  int out[2];
  if (pipe2(out, O_CLOEXEC) < 0) return "";
  pid_t pid = fork();
  if (pid == 0) {
    dup2(out[1], 1);
    execlp(criu, criu, "--version", (char *)NULL);
    _exit(127);
  }
  close(out[1]);
  FILE *output = fdopen(out[0], "r");
  while (output && fgets(line, sizeof line, output)) sscanf(line, "Version: %31[0-9.]", version);
  if (output) fclose(output);
  while (waitpid(pid, NULL, 0) < 0 && errno == EINTR) continue;
  return version;
}

/* The size of the area in which this CPU saves its registers with XSAVE, or the fixed size of FXSAVE. */
static unsigned xsave_bytes(void) {
  unsigned eax, ebx = 0, ecx, edx;
  return __get_cpuid_count(XSAVE_LEAF, 0, &eax, &ebx, &ecx, &edx) && ebx ? ebx : FXSAVE_BYTES;
}

/* The instruction sets that /proc/cpuinfo does not list. Their bits in the two registers do not overlap. */
static unsigned newer_sets(void) {
  enum {
    SHA512 = 1 << 0, SM3 = 1 << 1, SM4 = 1 << 2, CMPCCXADD = 1 << 7, AVX_IFMA = 1 << 23,     /* EAX */
    AVX_VNNI_INT8 = 1 << 4, AVX_NE_CONVERT = 1 << 5, AVX_VNNI_INT16 = 1 << 10, APX = 1 << 21 /* EDX */
  };
  unsigned eax = 0, ebx, ecx, edx = 0;
  __get_cpuid_count(7, 1, &eax, &ebx, &ecx, &edx);
  return (eax & (SHA512 | SM3 | SM4 | CMPCCXADD | AVX_IFMA)) | (edx & (AVX_VNNI_INT8 | AVX_NE_CONVERT | AVX_VNNI_INT16 | APX));
}

static int report_supported(const char *version, bool is_direct) {
  printf("able\t%s\t%u\t%u%s\n", version, xsave_bytes(), newer_sets(), is_direct ? "\tdirect" : "");
  return 0;
}

int probe(const struct options *options) {
  const char *cache_path = result_cache_path(options);
  FILE *cache = cache_path ? fopen(cache_path, "re") : NULL;
  if (cache) {
    char version[32] = "";
    bool has_version = fscanf(cache, "%31s", version) == 1;
    fclose(cache);
    return report_supported(has_version ? version : "", /* is_direct= */ true);
  }
  char directory[] = "/tmp/mosd-live-XXXXXX", criu_path[PATH_MAX];
  if (find_program(options->criu, criu_path)) {
    printf("unable\tcannot start CRIU: no such program: %s\t%s\n", options->criu, INSTALL_CRIU);
    return 1;
  }
  if (hides_restartable_sequences()) {
    puts("unable\tthis kernel cannot checkpoint programs that use glibc 2.35 or later\tupgrade to Linux 5.13 or later");
    return 1;
  }
  signal(SIGPIPE, SIG_IGN);
  if (!mkdtemp(directory)) {
    printf("unable\tcannot create a directory in /tmp for the test migration\t\n");
    return 1;
  }
  struct trial trial = start_trial(options, directory, NULL);
  bool restored = expect_reply(&trial, "up") && await_sleep(&trial) && write(trial.commands, "save\n", 5) == 5 && expect_reply(&trial, "saved");
  stop_trial(&trial);
  bool is_direct = false;
  if (restored) {
    trial = start_trial(options, directory, NULL);
    restored = expect_reply(&trial, "up");
    is_direct = restored && migrates_directly(options, &trial, directory);
    stop_trial(&trial);
  }
  nftw(directory, delete_entry, 16, FTW_DEPTH | FTW_PHYS);
  const char *reason = strchr(last_reply, ' ') ? strchr(last_reply, ' ') + 1 : "the test migration failed without an error message";
  if (has_timed_out) {
    puts("timeout");
    return 1;
  }
  if (!restored) {
    printf("unable\t%s\t%s\n", reason, suggest_fix(reason));
    return 1;
  }
  const char *version = version_of(options->criu);
  cache = is_direct && (cache_path = result_cache_path(options)) ? fopen(cache_path, "we") : NULL;
  if (cache) {
    fprintf(cache, "%s\n", version);
    fclose(cache);
  }
  return report_supported(version, is_direct);
}
