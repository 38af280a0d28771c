/*
 * Migrates the locks that a job holds through the mount of its home's files. The home keeps them between the two hosts.
 *
 * The kernel names a lock's owner to the mount with a secret hash of the process or of the open file description, and
 * both are new after a restore. So each owner identifies itself to the mount by testing a lock at an offset that no program
 * uses. The offset encodes the process, the descriptor and the kind of owner, which are the same on every host.
 */
#define _GNU_SOURCE
#include "live.h"
#include "remote.h"
#include "snapshot.h"

#include <fcntl.h>
#include <unistd.h>

enum owner { DESCRIPTION, PROCESS };

static const char TRANSFER_FAILED[] = "cannot transfer the job's file locks";

static struct flock identifying_lock(pid_t pid, int fd, enum owner owner) {
  return (struct flock){.l_type = F_WRLCK, .l_start = (1ll << 62) + ((int64_t)pid << 32) + ((int64_t)fd << 1) + owner, .l_len = 1};
}

/* Returns 1 if the job has any lock on the file, 0 if not, and -1 on failure. */
static int identify_description(pid_t pid, int fd) {
  struct flock lock = identifying_lock(pid, fd, DESCRIPTION);
  int borrowed = borrow_descriptor(pid, fd);
  int result = borrowed < 0 ? -1 : fcntl(borrowed, F_OFD_GETLK, &lock);
  if (borrowed >= 0) close(borrowed);
  return result < 0 ? -1 : lock.l_type != F_UNLCK;
}

static bool identify_process(pid_t pid, int fd) {
  struct flock lock = identifying_lock(pid, fd, PROCESS);
  struct remote remote;
  if (!remote_begin(&remote, pid)) return false;
  long argument = remote_argument(&remote, &lock, sizeof lock);
  bool is_done = argument && REMOTE_CALL(&remote, SYS_fcntl, fd, F_GETLK, argument) == 0;
  remote_end(&remote);
  return is_done;
}

const char *locks_park(const char *export, const char *image, const struct snapshot *snapshot) {
  struct stat root;
  FILE *notes = NULL;
  bool is_done = stat(export, &root) == 0;
  EACH(descriptor, snapshot->descriptors) {
    if (!is_done || descriptor->file.st_dev != root.st_dev || !S_ISREG(descriptor->file.st_mode) || (descriptor->flags & O_PATH)) continue;
    int is_locked = identify_description(descriptor->pid, descriptor->fd);
    if (is_locked == 0) continue;
    if (!notes) notes = fopen(format("%s/locks", image), "we");
    is_done = is_locked > 0 && notes && identify_process(descriptor->pid, descriptor->fd);
    if (is_done) fprintf(notes, "%d %d\n", descriptor->pid, descriptor->fd);
  }
  if (notes && fclose(notes) != 0) is_done = false;
  return is_done ? mount_command(export, "parked") : TRANSFER_FAILED;
}

const char *locks_check_host(const struct options *options) {
  bool has_locks = access(format("%s/locks", options->source), F_OK) == 0;
  return has_locks && !options->export ? "the job holds file locks, which can be restored only on a node that mounts the job's files from the home node" : NULL;
}

const char *locks_adopt(const struct options *options, bool *is_stale) {
  FILE *notes = fopen(format("%s/locks", options->source), "re");
  if (!notes) return NULL;
  int pid, fd;
  const char *reason = mount_command(options->export, "adopt");
  while (!reason && fscanf(notes, "%d %d", &pid, &fd) == 2)
    if (identify_description(pid, fd) < 0 || !identify_process(pid, fd)) reason = TRANSFER_FAILED;
  fclose(notes);
  if (reason) return reason;
  reason = mount_command(options->export, "adopted");
  *is_stale = reason;
  return reason;
}
