/* Notifies the mount of the home's files of a step's start and end, at which it refreshes the job's stable trees. */
#define _GNU_SOURCE
#include "../view/command.h"
#include "step.h"

#include <fcntl.h>
#include <mntent.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* A variable could not name the mount, because the job may have migrated. All exports belong to one mount. */
void mount_notify(const char *event) {
  bool is_done = false;
  FILE *table = setmntent("/proc/self/mounts", "re");
  for (struct mntent *entry; table && !is_done && (entry = getmntent(table));) {
    if (strcmp(entry->mnt_type, "fuse.mosey") != 0) continue;
    char command[COMMAND_BYTES] = "";
    snprintf(command, sizeof command, "%s", event);
    int root = open(entry->mnt_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_DSYNC); /* O_DSYNC: without asking the home */
    is_done = root >= 0 && ioctl(root, MOUNT_COMMAND, command) == 0;
    if (root >= 0) close(root);
  }
  if (table) endmntent(table);
}
