/*
 * In a user namespace, root's files appear to belong to nobody, and ssh refuses to include such a file. This covers each
 * of the site's configuration files with a copy that the user owns. mosd-view and mosd-live share this file.
 */
#define _GNU_SOURCE
#include "view.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#define SITE_DIRECTORY "/etc/ssh/ssh_config.d"

static void cover_file(const char *name, const char *copies) {
  char path[PATH_MAX], copy[PATH_MAX];
  struct stat file;
  snprintf(path, sizeof path, SITE_DIRECTORY "/%s", name);
  snprintf(copy, sizeof copy, "%s/mosey-ssh-XXXXXX", copies);
  /* ssh would reject a file that everyone can write outside the namespace too. */
  if (stat(path, &file) < 0 || !S_ISREG(file.st_mode) || file.st_uid == getuid() || (file.st_mode & S_IWOTH)) return;
  int in = open(path, O_RDONLY | O_CLOEXEC), out = mkostemp(copy, O_CLOEXEC);
  if (in >= 0 && out >= 0 && sendfile(out, in, NULL, (size_t)file.st_size) == file.st_size) mount(copy, path, NULL, MS_BIND, NULL);
  if (in >= 0) close(in);
  if (out < 0) return;
  fchmod(out, 0400);
  close(out);
  unlink(copy); /* the mount keeps the contents */
}

void cover_ssh_config(const char *copies) {
  DIR *directory = getuid() ? opendir(SITE_DIRECTORY) : NULL;
  for (struct dirent *entry; directory && (entry = readdir(directory));) cover_file(entry->d_name, copies);
  if (directory) closedir(directory);
}
