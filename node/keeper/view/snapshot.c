/*
 * Shows a copy of the home's installed software to one task, read-only. The options of "mosd-view enter" are:
 *
 *   -sROOT  the copy's root directory; this option comes first
 *   -cPATH  cover this directory with the copy's
 *   -kPATH  keep this path below a covered directory as it is; for /etc/hosts, ROOT/../hosts is used if it exists
 *   -fPATH  take the next option's directory from this path instead
 */
#define _GNU_SOURCE
#include "view.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

static const char STORE_FIX[] = "set mosd.system.directory to a directory that the users can enter, on a disk without noexec";

_Noreturn void try_snapshots(const char *store) {
  struct statvfs disk;
  if (access(store, X_OK) < 0 || statvfs(store, &disk) < 0) fail(store, STORE_FIX);
  errno = EACCES;
  if (disk.f_flag & ST_NOEXEC) fail(store, STORE_FIX);
  unshare_as(getuid(), getgid());
  if (clone_tree(AT_FDCWD, store) < 0) fail("cannot call open_tree", "use Linux 5.2 or later");
  _exit(0);
}

/* /bin and its siblings are directories on some distributions, and links to various places on others. */
static void match_top_level(int root) {
  static const char *const paths[] = {"/bin", "/lib", "/lib32", "/lib64", "/sbin"};
  bool is_covered = false;
  for (size_t i = 0; i < sizeof paths / sizeof *paths; i++) {
    char wanted[PATH_MAX] = "", present[PATH_MAX] = "";
    if (readlinkat(root, paths[i] + 1, wanted, sizeof wanted - 1) < 0 && errno == ENOENT) continue;
    bool is_missing = readlink(paths[i], present, sizeof present - 1) < 0 && errno == ENOENT;
    if (!is_missing && strcmp(wanted, present) == 0) continue;
    if (!is_covered) cover_with_copy("/");
    is_covered = true;
    umount2(paths[i], MNT_DETACH | UMOUNT_NOFOLLOW);
    remove(paths[i]);
    if ((*wanted ? symlink(wanted, paths[i]) : mkdir(paths[i], 0755)) < 0) fail(paths[i], NULL);
  }
  if (is_covered && mount("none", "/", NULL, MS_REMOUNT | MS_BIND | MS_RDONLY, NULL) < 0) fail("/", NULL);
}

static void attach(int tree, const char *path, bool is_copy) {
  struct stat file;
  if (fstat(tree, &file) == 0 && S_ISDIR(file.st_mode)) make_mount_point(path);
  /* A file that the host has created since the copy was built has no mount point. */
  if (attach_tree(tree, path) < 0 && (is_copy || errno != ENOENT)) fail(path, NULL);
  if (is_copy && mount("none", path, NULL, MS_REMOUNT | MS_BIND | MS_RDONLY | MS_NOSUID | MS_NODEV, NULL) < 0) fail(path, NULL);
  close(tree);
}

void enter_snapshot(char **options, int count) {
  char *store = options[0] + 2;
  int trees[count], root = open(store, O_PATH | O_DIRECTORY | O_CLOEXEC);
  if (root < 0) fail(store, NULL);
  for (int i = 1; i < count; i++) {
    bool is_copy = options[i][1] == 'c';
    const char *source = options[options[i - 1][1] == 'f' ? i - 1 : i] + 2;
    trees[i] = strcmp(options[i], "-k/etc/hosts") == 0 ? clone_tree(root, "../hosts") : -1;
    if (options[i][1] == 'f') continue;
    if (trees[i] < 0) trees[i] = is_copy ? clone_tree(root, options[i] + 3) : clone_tree(AT_FDCWD, source);
    if (trees[i] < 0 && (is_copy || (errno != ENOENT && errno != EACCES && errno != ENOTDIR))) fail(options[i] + 2, NULL);
  }
  /* ROOT is STORE/ID/root. In a single-user cluster, the task could otherwise write there. */
  *strrchr(store, '/') = 0;
  *strrchr(store, '/') = 0;
  match_top_level(root);
  close(root);
  for (int i = 1; i < count; i++)
    if (trees[i] >= 0) attach(trees[i], options[i] + 2, options[i][1] == 'c');
  make_mount_point(store);
  if (mount("tmpfs", store, "tmpfs", MS_NOSUID | MS_NODEV, "mode=700") < 0) fail(store, NULL);
  cover_ssh_config(store);
}
