/*
 * Makes the names of a multi-node job's nodes work as host names, whatever DNS and /etc/hosts say. The job gets its own
 * host name and hosts file. The option of "mosd-view enter", which precedes those of snapshot.c, is
 *
 *   -nNAME:DIRECTORY  the node's name, and a directory with the file "hosts" and perhaps a replacement "net" for /sys/class/net
 */
#define _GNU_SOURCE
#include "view.h"

#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/wait.h>
#include <unistd.h>

/* Tries it in a child, because a process cannot leave a namespace that it has failed to set up. */
bool can_unshare(void) {
  int status;
  pid_t child = fork();
  if (child == 0) {
    redirect_failures(open("/dev/null", O_WRONLY), "");
    unshare_as(getuid(), getgid());
    _exit(0);
  }
  return child > 0 && waitpid(child, &status, 0) == child && status == 0;
}

bool set_names(const char *option, bool covers_ssh_config) {
  char hosts[PATH_MAX], interfaces[PATH_MAX];
  const char *name = option + 2, *directory = strchr(name, ':') + 1;
  snprintf(hosts, sizeof hosts, "%s/hosts", directory);
  snprintf(interfaces, sizeof interfaces, "%s/net", directory);
  mount(interfaces, "/sys/class/net", NULL, MS_BIND, NULL);
  if (covers_ssh_config) cover_ssh_config(directory);
  /* nscd would answer from the machine's own file. */
  mount("/dev/null", "/var/run/nscd/socket", NULL, MS_BIND, NULL);
  return mount(hosts, "/etc/hosts", NULL, MS_BIND, NULL) == 0 && unshare(CLONE_NEWUTS) == 0 && sethostname(name, (size_t)(directory - 1 - name)) == 0;
}
