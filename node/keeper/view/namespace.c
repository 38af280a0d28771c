/* Creates the namespaces of a mount, or of a task in a snapshot. */
#define _GNU_SOURCE
#include "view.h"

#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

static void write_file(const char *path, const char *text) {
  int fd = open(path, O_WRONLY | O_CLOEXEC);
  if (fd < 0 || write(fd, text, strlen(text)) < 0) fail("cannot set up a user namespace", NAMESPACE_FIX);
  close(fd);
}

/* Only root can map several groups. A root daemon does so for a "mosd-view hold" of the user, and passes its PID. */
static bool join_prepared_namespace(void) {
  const char *holder = getenv("MOSEY_GROUPS_PID");
  if (!holder) return false;
  char path[48];
  snprintf(path, sizeof path, "/proc/%d/ns/user", atoi(holder));
  unsetenv("MOSEY_GROUPS_PID");
  int fd = open(path, O_RDONLY | O_CLOEXEC);
  bool has_joined = fd >= 0 && setns(fd, CLONE_NEWUSER) == 0;
  if (fd >= 0) close(fd);
  if (!has_joined) dprintf(STDERR_FILENO, "mosd: cannot map your supplementary groups, so files that the task copies or replaces may lose their group\n");
  return has_joined;
}

/* Root needs no user namespace, and would lose its privileges in one. */
void unshare_as(uid_t user, gid_t group) {
  char users[32], groups[32];
  snprintf(users, sizeof users, "%u %u 1", user, getuid());
  snprintf(groups, sizeof groups, "%u %u 1", group, getgid());
  bool needs_map = user != 0 && !join_prepared_namespace();
  if (unshare(needs_map ? CLONE_NEWNS | CLONE_NEWUSER : CLONE_NEWNS) < 0) fail("cannot create a namespace", NAMESPACE_FIX);
  if (needs_map) {
    write_file("/proc/self/setgroups", "deny");
    write_file("/proc/self/uid_map", users);
    write_file("/proc/self/gid_map", groups);
  }
  /* As a slave, tasks see what the machine mounts later. */
  if (mount("none", "/", NULL, MS_REC | MS_SLAVE, NULL) < 0) fail("cannot mount in a namespace", NAMESPACE_FIX);
}
