/*
 * mosd-view: gives tasks a view of their home's files, without root. The daemon starts it in seven ways.
 *
 *   mosd-view create ...      makes the namespaces and the FUSE mount, and starts the process that serves it (create.c)
 *   mosd-view enter ...       runs a task inside those namespaces (enter.c)
 *   mosd-view probe           succeeds if this user can mount here; otherwise prints the reason and the fix
 *   mosd-view probe-export    the same for serving files
 *   mosd-view probe-snapshot STORE  the same for running tasks in snapshots (snapshot.c)
 *   mosd-view hold            creates a user namespace, prints a line, and exits when stdin ends (see namespace.c)
 *   mosd-view detach COMMAND  starts a command that is not the daemon's child, so that no later daemon must reap it
 */
#define _GNU_SOURCE
#include "view.h"

#include <errno.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static _Noreturn void detach(char **command) {
  pid_t child = fork();
  if (child != 0) _exit(child < 0);
  setsid();
  execv(command[0], command);
  perror(command[0]);
  _exit(127);
}

static _Noreturn void hold_user_namespace(void) {
  char byte;
  _exit(unshare(CLONE_NEWUSER) < 0 || write(STDOUT_FILENO, "\n", 1) != 1 || read(STDIN_FILENO, &byte, 1) < 0);
}

/* A kernel that has openat2 rejects the empty arguments. */
static _Noreturn void try_exporting(void) {
  if (syscall(SYS_openat2, -1, "", NULL, 0) < 0 && errno != EINVAL) fail("cannot call openat2", "use Linux 5.6 or later, and allow the call in containers");
  _exit(0);
}

int main(int count, char **arguments) {
  char **options = arguments + 1;
  int option_count = 0;
  for (; count > 1 && *arguments[1] == '-'; count--, arguments++) option_count++;
  const char *mode = count > 1 ? arguments[1] : "";
  if (strcmp(mode, "probe") == 0) try_mounting();
  if (strcmp(mode, "probe-export") == 0) try_exporting();
  if (strcmp(mode, "probe-snapshot") == 0 && count > 2) try_snapshots(arguments[2]);
  if (strcmp(mode, "create") == 0 && count > 8) create(arguments + 2);
  if (strcmp(mode, "enter") == 0 && count > 8) enter(options, option_count, arguments + 2);
  if (strcmp(mode, "hold") == 0) hold_user_namespace();
  if (strcmp(mode, "detach") == 0 && count > 2) detach(arguments + 2);
  fprintf(stderr, "mosd-view: this program is started by mosd; do not run it directly\n");
  return 2;
}
