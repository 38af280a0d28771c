/* Provides the $TMPDIR of a job, which the submitter may have created only on the home. mosd-view and mosd-live share this file. */
#define _GNU_SOURCE
#include "view.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

bool make_temporary_directory(const char *path) {
  char partial[PATH_MAX];
  struct stat file;
  if (*path != '/' || (stat(path, &file) == 0 && S_ISDIR(file.st_mode) && access(path, W_OK) == 0)) return true;
  for (size_t end = 1; end <= strlen(path); end++) {
    if (path[end] != '/' && path[end]) continue;
    snprintf(partial, sizeof partial, "%.*s", (int)end, path);
    if (mkdir(partial, 0700) < 0 && errno != EEXIST) return false;
  }
  errno = ENOTDIR;
  return stat(path, &file) == 0 && S_ISDIR(file.st_mode) && access(path, W_OK) == 0;
}

const char *user_directory(const char *purpose) {
  static char path[64];
  struct stat directory;
  snprintf(path, sizeof path, "/tmp/mosey-%s-%u", purpose, getuid());
  mkdir(path, 0700);
  return lstat(path, &directory) == 0 && directory.st_uid == getuid() && directory.st_mode == (S_IFDIR | 0700) ? path : NULL;
}

void provide_temporary_directory(const char *replacement) {
  const char *chosen = getenv("TMPDIR"), *host = getenv("MOSEY_HOST");
  if (!chosen || make_temporary_directory(chosen)) return;
  int error = errno;
  /* /tmp itself is no replacement, because scripts delete their $TMPDIR. */
  if (!replacement) replacement = user_directory("tmp");
  dprintf(STDERR_FILENO, "mosd: warning: cannot use TMPDIR=%s on %s (%s)%s%s\n", chosen, host ? host : "this node", strerror(error),
          replacement ? "; using " : "", replacement ? replacement : "");
  if (replacement) setenv("TMPDIR", replacement, 1);
}
