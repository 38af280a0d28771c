/* Prepares the mount of the home's files (see ../view) for a checkpoint. */
#define _GNU_SOURCE
#include "../view/view.h"
#include "live.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/random.h>
#include <unistd.h>

const char *mount_command(const char *export, const char *line) {
  static char text[COMMAND_BYTES];
  snprintf(text, sizeof text, "%s", line);
  int root = open(export, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  int error = root < 0 || ioctl(root, MOUNT_COMMAND, text) < 0 ? errno : 0;
  if (root >= 0) close(root);
  if (error) return errno_message("cannot flush the job's writes to its home node", error);
  return *text ? text : NULL;
}

const char *mount_mark(const char *export, const char *image) {
  uint64_t mark;
  FILE *file = getrandom(&mark, sizeof mark, 0) == sizeof mark ? fopen(format("%s/mark", image), "we") : NULL;
  if (file) fprintf(file, "%" PRIx64, mark);
  if (!file || fclose(file) != 0) return errno_message("cannot write the checkpoint", errno);
  return mount_command(export, format("mark %" PRIx64, mark));
}
