/* Adds mount points, users and groups that the host lacks to the new namespace. */
#define _GNU_SOURCE
#include "view.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

/* Headers older than Linux 5.2 lack the new mount interface. */
#ifndef SYS_open_tree
#define SYS_open_tree 428
#define SYS_move_mount 429
#define SYS_fsopen 430
#define SYS_fsconfig 431
#define SYS_fsmount 432
#endif

enum { CLONE_TREE = 1, WITH_SUBMOUNTS = 0x8000, NO_FOLLOW = 0x100, NO_AUTOMOUNT = 0x800, FROM_DESCRIPTOR = 4, FOLLOW_TARGET = 0x10 };
enum { SET_STRING = 1, CREATE = 6 };

static void copy_entry(int from, int to, const char *name) {
  char target[PATH_MAX] = "";
  struct stat file;
  if (fstatat(from, name, &file, NO_FOLLOW | NO_AUTOMOUNT) < 0) return;
  if (S_ISLNK(file.st_mode)) {
    if (readlinkat(from, name, target, sizeof target - 1) < 0 || symlinkat(target, to, name) < 0) fail(name, NULL);
    return;
  }
  if ((S_ISDIR(file.st_mode) ? mkdirat(to, name, 0755) : mknodat(to, name, S_IFREG | 0644, 0)) < 0) fail(name, NULL);
  int tree = clone_tree(from, name);
  if (tree < 0 || syscall(SYS_move_mount, tree, "", to, name, FROM_DESCRIPTOR) < 0) fail(name, NULL);
  close(tree);
}

int clone_tree(int directory, const char *path) { return (int)syscall(SYS_open_tree, directory, path, CLONE_TREE | WITH_SUBMOUNTS | NO_AUTOMOUNT); }

int attach_tree(int tree, const char *path) { return (int)syscall(SYS_move_mount, tree, "", AT_FDCWD, path, FROM_DESCRIPTOR | FOLLOW_TARGET); }

void cover_with_copy(const char *directory) {
  int context = (int)syscall(SYS_fsopen, "tmpfs", 0);
  if (context < 0 || syscall(SYS_fsconfig, context, SET_STRING, "mode", "755", 0) < 0 || syscall(SYS_fsconfig, context, CREATE, NULL, NULL, 0) < 0)
    fail("cannot create a tmpfs", NULL);
  int copy = (int)syscall(SYS_fsmount, context, 0, 0);
  DIR *original = opendir(directory);
  if (copy < 0 || syscall(SYS_move_mount, copy, "", AT_FDCWD, directory, FROM_DESCRIPTOR) < 0) fail(directory, NULL);
  for (struct dirent *entry; original && (entry = readdir(original));)
    if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0) copy_entry(dirfd(original), copy, entry->d_name);
  if (original) closedir(original);
  /* After a chroot, mosd-live could not create a user namespace of its own. */
  if (strcmp(directory, "/") == 0 && (fchdir(copy) < 0 || mkdir(".old", 0700) < 0 || syscall(SYS_pivot_root, ".", ".old") < 0 ||
                                      umount2("/.old", MNT_DETACH) < 0 || rmdir("/.old") < 0))
    fail("cannot replace the root directory", NULL);
  close(copy);
  close(context);
}

static bool make_directories(const char *path, size_t existing) {
  char partial[PATH_MAX];
  for (size_t end = existing + 1; end <= strlen(path); end++) {
    if (path[end] != '/' && path[end]) continue;
    snprintf(partial, sizeof partial, "%.*s", (int)end, path);
    if (mkdir(partial, 0755) < 0 && errno != EEXIST) return false;
  }
  return true;
}

void make_mount_point(const char *path) {
  char ancestor[PATH_MAX];
  struct stat file = {0};
  snprintf(ancestor, sizeof ancestor, "%s", path);
  while (*ancestor && (stat(ancestor, &file) < 0 || !S_ISDIR(file.st_mode) || access(ancestor, X_OK) < 0)) *strrchr(ancestor, '/') = 0;
  size_t existing = strlen(ancestor);
  if (existing == strlen(path)) return;
  /* A directory that tasks can write to, such as /tmp or one that the user owns, must not be covered by a copy. */
  bool is_writable = existing > 0 && ((file.st_mode & S_IWOTH) || (getuid() != 0 && access(ancestor, W_OK) == 0));
  if (is_writable && make_directories(path, existing)) return;
  const char *covered = existing > 0 ? ancestor : "/";
  cover_with_copy(covered);
  /* Files that a task created in the tmpfs would vanish. */
  if (!make_directories(path, existing) || mount("none", covered, NULL, MS_REMOUNT | MS_BIND | MS_RDONLY, NULL) < 0) fail(path, NULL);
}

void prepend_line(const char *file, const char *copy, const char *line) {
  char buffer[4096];
  FILE *from = fopen(file, "re"), *to = fopen(copy, "we");
  if (!from || !to) fail(file, NULL);
  fprintf(to, "%s\n", line);
  for (size_t size; (size = fread(buffer, 1, sizeof buffer, from)) > 0;) fwrite(buffer, 1, size, to);
  fclose(from);
  if (fclose(to) != 0 || mount(copy, file, NULL, MS_BIND, NULL) < 0) fail(file, NULL);
}
