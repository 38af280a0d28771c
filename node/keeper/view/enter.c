/*
 * mosd-view [OPTION]... enter ENTRY ATTEMPT EXPORT DIRECTORY INPUT live|plain PROGRAM ARGUMENT...
 *
 * Joins the namespaces of a mount, waits until the mount shows everything that was written on the home before, and
 * execs the program. ENTRY is PID:USER:MOUNT, the mount's process and its two namespace descriptors. EXPORT is any
 * exported directory. INPUT, unless it is empty, is reopened as standard input. ENTRY is empty for a task without a
 * mount. names.c and snapshot.c describe the first options. The last ones, -mCOMMAND, declare stable trees to the mount.
 *
 * Descriptor 4 takes one line, like those of mosd-live. In the mode "live" the program is mosd-live, which reports the
 * start itself.
 *
 *   up              the program was found
 *   refused N       the program cannot be started; N is the errno
 *   directory WHY   the working directory cannot be entered
 *   files WHY       the mount cannot be used
 *   snapshot WHY    the snapshot cannot be used
 */
#define _GNU_SOURCE
#include "view.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { COMMAND_FD = 3, REPLY_FD = 4, STATUS_FAILED = 125 };

static _Noreturn void refuse(const char *word, const char *reason) {
  dprintf(REPLY_FD, "%s %s\n", word, reason);
  _exit(STATUS_FAILED);
}

static int open_namespace(int pid, int descriptor) {
  char path[64];
  snprintf(path, sizeof path, "/proc/%d/fd/%d", pid, descriptor);
  return open(path, O_RDONLY | O_CLOEXEC);
}

static bool join(const char *entry) {
  int pid, user, mount;
  if (sscanf(entry, "%d:%d:%d", &pid, &user, &mount) != 3) return false;
  /* Both are opened first: from inside the user namespace, the mount's process is out of reach. */
  int user_namespace = user < 0 ? -1 : open_namespace(pid, user), mount_namespace = open_namespace(pid, mount);
  return (user < 0 || setns(user_namespace, CLONE_NEWUSER) == 0) && setns(mount_namespace, CLONE_NEWNS) == 0;
}

static int check_program(const char *path) {
  struct stat file;
  if (stat(path, &file) < 0) return errno;
  return S_ISREG(file.st_mode) && access(path, X_OK) == 0 ? 0 : EACCES;
}

/* Searches like execvp(3). Returns 0 or the most informative errno. */
static int find_program(const char *name, char path[PATH_MAX]) {
  if (strchr(name, '/') || !*name) return check_program(name);
  int error = ENOENT;
  for (const char *path_entry = getenv("PATH"); path_entry; path_entry = strchr(path_entry, ':') ? strchr(path_entry, ':') + 1 : NULL) {
    int size = (int)strcspn(path_entry, ":");
    snprintf(path, PATH_MAX, "%.*s%s/%s", size, path_entry, size ? "" : ".", name);
    int result = check_program(path);
    if (result == 0) return 0;
    if (result == EACCES) error = EACCES;
  }
  return error;
}

/* The submitter's runtime directory belongs to a login session on the home. */
static void replace_runtime_directory(void) {
  const char *inherited = getenv("XDG_RUNTIME_DIR");
  if (!inherited || access(inherited, W_OK) == 0) return;
  const char *path = user_directory("runtime");
  if (path) setenv("XDG_RUNTIME_DIR", path, 1);
  else unsetenv("XDG_RUNTIME_DIR");
}

static void enter_mount(const char *entry, const char *attempt, const char *export, char **declarations, int count) {
  char command[COMMAND_BYTES] = "";
  if (!join(entry)) refuse("files", strerror(errno));
  snprintf(command, sizeof command, "enter %s", attempt);
  /* O_DSYNC tells the mount that this process belongs to no attempt yet. Its warden may have run another task before. */
  int root = open(export, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_DSYNC);
  if (root < 0 || ioctl(root, MOUNT_COMMAND, command) < 0) refuse("files", strerror(errno));
  if (*command) refuse("files", command);
  /* The mount of an older version rejects these commands, and keeps asking the home. */
  for (int i = 0; i < count; i++) {
    snprintf(command, sizeof command, "%s", declarations[i] + 2);
    ioctl(root, MOUNT_COMMAND, command);
  }
  cover_ssh_config("/tmp"); /* files may have been added or replaced since the mount was created */
}

_Noreturn void enter(char **options, int option_count, char **arguments) {
  const char *entry = arguments[0], *directory = arguments[3], *input = arguments[4];
  char **program = arguments + 6, number[16], found[PATH_MAX] = "";
  redirect_failures(REPLY_FD, "snapshot ");
  int declaration_count = 0;
  for (; option_count > 0 && options[option_count - 1][1] == 'm'; option_count--) declaration_count++;
  const char *names = option_count > 0 && options[0][1] == 'n' ? options[0] : NULL;
  bool has_snapshot = option_count > !!names, has_namespace = *entry || has_snapshot || (names && can_unshare());
  if (*entry) enter_mount(entry, arguments[1], arguments[2], options + option_count, declaration_count);
  else if (has_namespace) unshare_as(getuid(), getgid());
  if (*entry && option_count > 0 && unshare(CLONE_NEWNS) < 0) fail("cannot create a namespace", NULL);
  if (has_snapshot) enter_snapshot(options + !!names, option_count - !!names);
  if (names && !(has_namespace && set_names(names, !*entry && !has_snapshot)))
    dprintf(STDERR_FILENO, "mosd: this node does not allow user namespaces, so the names of the job's nodes must be in DNS or /etc/hosts\n");
  hide_other_gpus(has_namespace);
  if (chdir(directory) < 0) refuse("directory", strerror(errno));
  replace_runtime_directory();
  if (*input && dup2(open(input, O_RDONLY | O_CLOEXEC), STDIN_FILENO) < 0) refuse("files", "cannot reopen stdin");
  if (strcmp(arguments[5], "live") != 0) {
    int error = find_program(program[0], found);
    snprintf(number, sizeof number, "%d", error);
    if (error) refuse("refused", number);
    provide_temporary_directory(NULL);
    dprintf(REPLY_FD, "up\n");
    close(COMMAND_FD);
    close(REPLY_FD);
  }
  /* A second search would ask the home again about each directory that lacks the program. */
  if (*found) execv(found, program);
  execvp(program[0], program);
  int failure = errno; /* the program itself was found above */
  dprintf(STDERR_FILENO, "%s: %s\n", program[0], failure == ENOENT ? "its interpreter or loader was not found; check the #! line and the line endings" : strerror(failure));
  _exit(failure == ENOENT ? 127 : 126);
}
