/*
 * Switches to another user. The daemon resolves user and group names, because a static program cannot load NSS modules.
 * Raw system calls are used because the caller may be a vfork child, where the C library's wrappers could modify the
 * warden's memory.
 */
#define _GNU_SOURCE
#include "keeper.h"

#include <ctype.h>
#include <errno.h>
#include <linux/keyctl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { GROUPS_MAX = 4096 };

/* Returns the number of groups, or -1 if the list is invalid or too long. */
static int parse_groups(const char *text, gid_t groups[GROUPS_MAX]) {
  int count = 0;
  while (text && *text) {
    char *end;
    unsigned long group = strtoul(text, &end, 10);
    if (!isdigit((unsigned char)*text) || (*end && *end != ' ') || group >= (gid_t)-1 || count == GROUPS_MAX) return -1;
    groups[count++] = (gid_t)group;
    text = *end ? end + 1 : end;
  }
  return count;
}

void identity_detach_keyring(void) {
  /* Failure is ignored: a container that forbids keyctl has no keys to protect. */
  syscall(SYS_keyctl, KEYCTL_JOIN_SESSION_KEYRING, NULL);
}

int identity_switch(const struct identity *identity) {
  if (!identity->switches_user) return 0;
  gid_t groups[GROUPS_MAX];
  int count = parse_groups(identity->groups, groups);
  if (count < 0) return EINVAL;
  uid_t user = identity->user;
  gid_t group = identity->group;
  if (syscall(SYS_setgroups, (size_t)count, groups) < 0 || syscall(SYS_setresgid, group, group, group) < 0 || syscall(SYS_setresuid, user, user, user) < 0) return errno;
  /* Checks that root cannot be regained. A container may preserve capabilities across a uid change. */
  return user && syscall(SYS_setresuid, 0, 0, 0) == 0 ? EPERM : 0;
}

_Noreturn void identity_exec(char **arguments) {
  struct identity identity = {true, (uid_t)strtoul(arguments[0], NULL, 10), (gid_t)strtoul(arguments[1], NULL, 10), arguments[2]};
  identity_detach_keyring();
  int error = identity_switch(&identity);
  if (!error && *arguments[3] && chdir(arguments[3]) < 0 && chdir("/") < 0) error = errno;
  if (error) {
    log_error("mosd-keeper: cannot switch to user %s: %s", arguments[0], strerror(error));
    _exit(125);
  }
  const char *mask = getenv("MOSEY_UMASK");
  if (mask) umask((mode_t)strtoul(mask, NULL, 8) & 0777);
  unsetenv("MOSEY_UMASK");
  for (int number = 1; number <= 64; number++) signal(number, SIG_DFL);
  syscall(SYS_close_range, STDERR_FILENO + 1, ~0u, 0);
  execvp(arguments[4], arguments + 4);
  log_error("%s: %s", arguments[4], strerror(errno));
  _exit(errno == ENOENT ? 127 : 126);
}
