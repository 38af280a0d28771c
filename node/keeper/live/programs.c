/* Runs CRIU and cp inside the job's namespaces. */
#define _GNU_SOURCE
#include "live.h"
#include "remote.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

enum { COPY_BATCH_SIZE = 512 };

/*
 * Makes the capabilities ambient, because a non-root process loses all others at exec. CAP_SETUID and CAP_SETGID are
 * left out: CRIU would switch to uid 0, which is not mapped in this namespace.
 */
static void keep_capabilities(void) {
  struct __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3, 0};
  struct __user_cap_data_struct data[2];
  if (syscall(SYS_capget, &header, data) < 0) return;
  for (int i = 0; i < 2; i++) data[i].inheritable = data[i].permitted;
  if (syscall(SYS_capset, &header, data) < 0) return;
  for (unsigned capability = 0; capability < 64; capability++)
    if (capability != CAP_SETUID && capability != CAP_SETGID && data[capability / 32].permitted & 1u << capability % 32)
      prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_RAISE, capability, 0, 0);
}

_Noreturn void execute_program(const char *const *argv, const struct options *options, const char *variable, const char *other_variable) {
  char runtime_dir[PATH_MAX + 32];
  snprintf(runtime_dir, sizeof runtime_dir, "XDG_RUNTIME_DIR=%s", layout.criu_cache);
  /* CRIU_FAULT=130 disables hardware breakpoints, because CRIU 4.1 does not detect machines that lack them. */
  char *environment[] = {(char *)"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", (char *)"LC_ALL=C", runtime_dir,
                         (char *)"CRIU_FAULT=130", (char *)variable, (char *)other_variable, NULL};
  int null_fd = open("/dev/null", O_RDWR);
  sigset_t none;
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, NULL);
  for (int fd = 0; fd < 3; fd++) dup2(null_fd, fd);
  if (!options->is_root) keep_capabilities();
  /* execvp searches the PATH of this process, which is the job's until it is replaced here. */
  environ = environment;
  execvp(argv[0], (char *const *)argv);
  _exit(127);
}

static int exit_code(int status) { return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status); }

int run_program(const char *const *argv, const struct options *options) {
  pid_t pid = fork();
  int status = 0;
  if (pid == 0) execute_program(argv, options, NULL, NULL);
  while (pid > 0 && waitpid(pid, &status, 0) < 0 && errno == EINTR) continue;
  return pid < 0 ? 126 : exit_code(status);
}

int run_restore(const char *const *argv, const struct options *options) {
  pid_t pid = fork();
  if (pid == 0) {
    alarm(RESTORE_TIMEOUT_S); /* the alarm survives exec, and execute_program unblocks SIGALRM */
    raise(SIGSTOP);
    execute_program(argv, options, NULL, NULL);
  }
  return pid < 0 ? 126 : exit_code(watch_restore(pid));
}

bool copy_into(const char *from, const char *to, bool (*filter)(const char *path), const struct options *options) {
  DIR *directory = opendir(from);
  if (!directory) return errno == ENOENT;
  /* The task directory in /tmp has a mount, which is saved separately. */
  const char *argv[COPY_BATCH_SIZE + 8] = {"cp", strcmp(from, TMP_DIR) == 0 ? "-ax" : "-a", "--sparse=always", "--reflink=auto", "-t", to, "--"};
  size_t first = 7, count = first;
  bool copied = true;
  struct dirent *entry;
  do {
    entry = readdir(directory);
    char path[PATH_MAX];
    bool is_child = entry && strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0;
    if (is_child) snprintf(path, sizeof path, "%s/%s", from, entry->d_name);
    if (is_child && (!filter || filter(path))) argv[count++] = duplicate(path);
    if (count > first && (!entry || count == COPY_BATCH_SIZE + 7)) {
      mkdir(to, 0700);
      argv[count] = NULL;
      copied &= run_program(argv, options) == 0;
      while (count > first) free((void *)argv[--count]);
    }
  } while (entry);
  closedir(directory);
  return copied;
}
