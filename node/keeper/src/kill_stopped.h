/* Shared by tree.c and the supervisor of a live job. */
#ifndef MOSEY_KILL_STOPPED_H
#define MOSEY_KILL_STOPPED_H

#include <signal.h>

/*
 * Kills a process of a stopped tree, and the process group that it leads. The caller must kill children before their
 * parents. Otherwise a death could orphan a group that has surviving members. The kernel would send them SIGHUP and
 * SIGCONT (see _exit(2)), and their handlers could delete files that the migrated job still uses.
 */
static inline void kill_stopped(pid_t pid) {
  kill(-pid, SIGKILL);
  kill(pid, SIGKILL);
}

#endif
