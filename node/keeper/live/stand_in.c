/* Lets a process start a job's program and stand in for it. mosd-live and mosd-lane share this file. */
#define _GNU_SOURCE
#include "live.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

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

/* A process's nice value counts only within its session's autogroup. The group's value counts against the daemon. */
void set_autogroup_nice(pid_t program) {
  char path[64], value[16];
  int nice = getpriority(PRIO_PROCESS, 0);
  snprintf(path, sizeof path, "/proc/%d/autogroup", program);
  snprintf(value, sizeof value, "%d", nice);
  if (nice > 0) write_text(path, value);
}

_Noreturn void exit_with_status(int status) {
  if (!WIFSIGNALED(status)) _exit(WEXITSTATUS(status));
  struct rlimit zero_limit = {0, 0};
  sigset_t all;
  sigfillset(&all);
  setrlimit(RLIMIT_CORE, &zero_limit);
  signal(WTERMSIG(status), SIG_DFL);
  sigprocmask(SIG_UNBLOCK, &all, NULL);
  raise(WTERMSIG(status));
  _exit(128 + WTERMSIG(status));
}

/* Otherwise "pgrep -f" and "pkill -f" would take this process for a copy of the job's program. */
void hide_arguments(char **arguments) {
  for (; *arguments; arguments++) {
    char *shown = *arguments;
    *arguments = duplicate(shown);
    memset(shown, 0, strlen(shown));
  }
}
