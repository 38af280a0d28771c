/* Whether programs can be moved here is found out by moving one: less says "looks good" where nothing works. */
#define _GNU_SOURCE
#include "live.h"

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
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

enum { PATIENCE_MS = 10000, ORDERS = 3, ANSWERS = 4, FREE = 10, XSAVE_LEAF = 13, FXSAVE_BYTES = 512 };

static char said[512];

struct trial {
  pid_t pid;
  int orders, answers;
};

static struct trial begin(const struct wish *wish, const char *images) {
  int orders[2], answers[2];
  struct trial trial = {-1, -1, -1};
  if (pipe2(orders, O_CLOEXEC) < 0 || pipe2(answers, O_CLOEXEC) < 0) return trial;
  trial = (struct trial){fork(), orders[1], answers[0]};
  if (trial.pid == 0) {
    int nothing = open("/dev/null", O_RDWR | O_CLOEXEC), from = fcntl(orders[0], F_DUPFD_CLOEXEC, FREE), to = fcntl(answers[1], F_DUPFD_CLOEXEC, FREE);
    for (int fd = 0; fd < 3; fd++) dup2(nothing, fd);
    dup2(from, ORDERS);
    dup2(to, ANSWERS);
    execl("/proc/self/exe", "mosd-live", "-c", wish->criu, "-g", wish->guard, images, "sleep", "60", (char *)NULL);
    _exit(127);
  }
  close(orders[0]);
  close(answers[1]);
  return trial;
}

/* Whether it gives this answer in time; what it says is in `said`. */
static bool says(const struct trial *trial, const char *answer) {
  size_t size = 0;
  struct pollfd polled = {trial->answers, POLLIN, 0};
  memset(said, 0, sizeof said);
  while (!strchr(said, '\n')) {
    if (poll(&polled, 1, PATIENCE_MS) <= 0) {
      snprintf(said, sizeof said, "lost the test migration timed out\n");
      break;
    }
    ssize_t got = read(trial->answers, said + size, sizeof said - 1 - size);
    if (got <= 0) break;
    size += (size_t)got;
  }
  said[strcspn(said, "\n")] = 0;
  return strcmp(said, answer) == 0;
}

static void end(const struct trial *trial) {
  close(trial->orders);
  close(trial->answers);
  kill(trial->pid, SIGKILL);
  while (waitpid(trial->pid, NULL, 0) < 0 && errno == EINTR) continue;
}

static int delete_one(const char *path, const struct stat *file, int kind, struct FTW *place) {
  (void)file, (void)kind, (void)place;
  return remove(path);
}

static const char INSTALL_CRIU[] = "install criu, version 4 or later; on Debian 12, run libexec/get-criu of this installation";

static const char *cure(const char *why) {
  static const struct {
    const char *part, *words;
  } known[] = {{"no such program", INSTALL_CRIU},
               {"No space left on device", "sysctl -w user.max_user_namespaces=15000"},
               {"user namespace", "sysctl -w kernel.apparmor_restrict_unprivileged_userns=0"},
               {"private /proc", "start the daemon outside the container, or in a container that does not mask parts of /proc"},
               {"CRIU", INSTALL_CRIU}};
  for (size_t i = 0; i < sizeof known / sizeof *known; i++)
    if (strstr(why, known[i].part)) return known[i].words;
  return "";
}

/* What was seen holds until the machine starts anew, or either program is another one. */
static const char *note(const struct wish *wish) {
  static char path[128];
  char found[PATH_MAX];
  struct stat criu, own, notes;
  snprintf(path, sizeof path, NOTES_OUTSIDE, getuid());
  bool is_ours = lstat(path, &notes) == 0 && notes.st_uid == getuid() && !(notes.st_mode & 022);
  if (!is_ours || find_program(wish->criu, found) || stat(found, &criu) < 0 || stat("/proc/self/exe", &own) < 0) return NULL;
  size_t size = strlen(path);
  snprintf(path + size, sizeof path - size, "/able-%lld-%lld", (long long)criu.st_mtime, (long long)own.st_mtime);
  return path;
}

/* Of CRIU, as it says itself; "" when it does not. */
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
  FILE *said_there = fdopen(out[0], "r");
  while (said_there && fgets(line, sizeof line, said_there)) sscanf(line, "Version: %31[0-9.]", version);
  if (said_there) fclose(said_there);
  while (waitpid(pid, NULL, 0) < 0 && errno == EINTR) continue;
  return version;
}

/* The size of the area in which this CPU saves its registers with XSAVE, or the fixed size of FXSAVE. */
static unsigned xsave_bytes(void) {
  unsigned eax, ebx = 0, ecx, edx;
  return __get_cpuid_count(XSAVE_LEAF, 0, &eax, &ebx, &ecx, &edx) && ebx ? ebx : FXSAVE_BYTES;
}

static int able(const char *version) {
  printf("able\t%s\t%u\n", version, xsave_bytes());
  return 0;
}

int probe(const struct wish *wish) {
  const char *noted = note(wish);
  FILE *notes = noted ? fopen(noted, "re") : NULL;
  if (notes) {
    char version[32] = "";
    bool has_version = fscanf(notes, "%31s", version) == 1;
    fclose(notes);
    return able(has_version ? version : "");
  }
  char directory[] = "/tmp/mosd-live-XXXXXX", found[PATH_MAX];
  if (find_program(wish->criu, found)) {
    printf("unable\tcannot start CRIU: no such program: %s\t%s\n", wish->criu, INSTALL_CRIU);
    return 1;
  }
  signal(SIGPIPE, SIG_IGN);
  if (!mkdtemp(directory)) {
    printf("unable\tcannot create a directory in /tmp for the test migration\t\n");
    return 1;
  }
  struct trial trial = begin(wish, directory);
  bool moved = says(&trial, "up") && write(trial.orders, "save\n", 5) == 5 && says(&trial, "saved");
  end(&trial);
  if (moved) {
    trial = begin(wish, directory);
    moved = says(&trial, "up");
    end(&trial);
  }
  nftw(directory, delete_one, 16, FTW_DEPTH | FTW_PHYS);
  const char *why = strchr(said, ' ') ? strchr(said, ' ') + 1 : "the test migration failed without an error message";
  if (!moved) {
    printf("unable\t%s\t%s\n", why, cure(why));
    return 1;
  }
  const char *version = version_of(wish->criu);
  notes = (noted = note(wish)) ? fopen(noted, "we") : NULL;
  if (notes) {
    fprintf(notes, "%s\n", version);
    fclose(notes);
  }
  return able(version);
}
