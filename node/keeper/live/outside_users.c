/* From inside a user namespace, the files of other processes are unreadable, so the daemon looks for their users. */
#define _GNU_SOURCE
#include "live.h"
#include "snapshot.h"

#include <stdlib.h>

enum { ANSWER_TIMEOUT_MS = 5000 };

pid_t find_outside_user(const struct file_numbers *files, const char **path) {
  static unsigned serial;
  char *question = NULL, answer[COMMAND_LINE_BYTES];
  size_t size = 0;
  if (!files->count) return 0;
  FILE *text = open_memstream(&question, &size);
  if (!text) abort();
  EACH(file, *files) {
    fprintf(text, " %lu:%lu", file->device, file->inode);
    if (file->listed_device != file->device) fprintf(text, " %lu:%lu", file->listed_device, file->inode);
  }
  fclose(text);
  reply_in_full(format("segments %u", ++serial), question);
  free(question);
  unsigned answered = 0;
  pid_t user = 0;
  dev_t device = 0;
  ino_t inode = 0;
  *path = files->items->path;
  while (answered != serial) {
    if (!next_command(answer, ANSWER_TIMEOUT_MS)) return -1;
    sscanf(answer, "user %u %d %lu:%lu", &answered, &user, &device, &inode);
  }
  EACH(file, *files) {
    if ((file->device == device || file->listed_device == device) && file->inode == inode) *path = file->path;
  }
  return user;
}
