/* Creates the namespaces of a mount, or of a task in a snapshot. */
#define _GNU_SOURCE
#include "view.h"

#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

static void write_file(const char *path, const char *text) {
  int fd = open(path, O_WRONLY | O_CLOEXEC);
  if (fd < 0 || write(fd, text, strlen(text)) < 0) fail("cannot set up a user namespace", NAMESPACE_FIX);
  close(fd);
}

/* Root needs no user namespace, and would lose its privileges in one. */
void unshare_as(uid_t user, gid_t group) {
  char users[32], groups[32];
  snprintf(users, sizeof users, "%u %u 1", user, getuid());
  snprintf(groups, sizeof groups, "%u %u 1", group, getgid());
  if (unshare(user == 0 ? CLONE_NEWNS : CLONE_NEWNS | CLONE_NEWUSER) < 0) fail("cannot create a namespace", NAMESPACE_FIX);
  if (user != 0) {
    write_file("/proc/self/setgroups", "deny");
    write_file("/proc/self/uid_map", users);
    write_file("/proc/self/gid_map", groups);
  }
  /* As a slave, tasks see what the machine mounts later. */
  if (mount("none", "/", NULL, MS_REC | MS_SLAVE, NULL) < 0) fail("cannot mount in a namespace", NAMESPACE_FIX);
}
