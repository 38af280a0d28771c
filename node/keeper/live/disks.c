/* Finds what a job may have changed on its host's disks outside the scratch directories. Such files are not carried. */
#define _GNU_SOURCE
#include "local_files.h"

#include <stdlib.h>
#include <string.h>

static void pin_unexamined(const char *path) {
  pins_add(path, format("the job may have changed files in %s on %s, which has too many files to check", path, node_name()));
}

/* A desktop's programs change these all the time, and a mount below the home directory prevents its observation. */
static bool is_hidden_in_unwatched_home(const char *path) {
  const char *home = getenv("HOME"), *name = strrchr(path, '/') + 1;
  return home && *name == '.' && strlen(home) + 1 == (size_t)(name - path) && is_below(path, home) && has_mounts_below(home);
}

/* The pin is on the topmost directory that the user can change, because other programs may delete the files in it. */
bool disks_examine_tree(char *path, const struct stat *file) {
  bool is_directory = S_ISDIR(file->st_mode);
  if (is_hidden_in_unwatched_home(path)) return false;
  if (is_directory && (is_scratch_directory(path) || is_certainly_unused(path) || is_pinned(path))) return false;
  if (is_directory && (has_mounts_below(path) || is_below(VAR_TMP_DIR, path) || !may_write(path, file))) {
    any_child(path, disks_examine_tree);
    if (changes_exceed_limit()) pin_unexamined(path);
    else if (is_changed(path, file) && !mount_of(path)->is_read_only) pins_add(path, NULL);
  } else if (has_changes(path, file)) {
    if (changes_exceed_limit()) pin_unexamined(path);
    else pins_add(path, NULL);
  }
  return false;
}

void disks_examine(const struct strings *named) {
  char path[PATH_MAX] = "/";
  struct stat file;
  if (any_child(path, disks_examine_tree)) pin_unexamined("/");
  if (!is_portable(strcpy(path, "/run/media")) && lstat(path, &file) == 0) disks_examine_tree(path, &file);
  EACH(name, *named) {
    if (scratch_entry_of(*name) || lstat(*name, &file) < 0) continue;
    if (is_changed(*name, &file)) pins_add(*name, NULL);
    else if (may_write(*name, &file) && !is_node_directory(*name) && !mount_of(*name)->is_read_only && !is_certainly_unused(mount_of(*name)->path))
      host_files_require(*name);
  }
}
