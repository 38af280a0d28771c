/*
 * Observes whether a job uses a directory, without privileges and at no cost while the job runs. The directory is
 * bind-mounted onto itself in the job's namespace. umount2(MNT_EXPIRE) marks that mount, any use clears the mark, and a
 * second call succeeds only if the mark is still set. Linux refuses both calls for a mount that has others below it.
 *
 * rename(2) and link(2) fail across mounts. The scratch directories and the tree around the job's working directory are
 * therefore never split, and count as used unless they are mount points already.
 */
#define _GNU_SOURCE
#include "local_files.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

/* These programs leave the job's mount namespace, and their copies of the watches clear no mark here. */
static const char *const CONTAINER_PROGRAMS[] = {"/usr/bin/unshare", "/usr/bin/bwrap",           "/usr/bin/podman",         "/usr/bin/apptainer",
                                                 "/usr/bin/singularity", "/usr/local/bin/apptainer", "/usr/local/bin/singularity"};

struct watch {
  char *path;
  bool has_fired;
};

static LIST(struct watch) watches;
static const struct options *options;
static bool is_armed, is_distrusted;

static bool bind_onto_itself(const char *path) { return mount(path, path, NULL, MS_BIND, NULL) == 0; }

bool watches_add(const char *path) {
  if (!bind_onto_itself(path)) return false;
  *APPEND(watches) = (struct watch){duplicate(path), false};
  return true;
}

static bool is_exported(const char *path) {
  EACH(directory, options->portable_directories) {
    if (is_below(path, *directory)) return true;
  }
  return false;
}

/* Users do not rename files between the entries of a directory such as /home, which only root can change. */
static bool belongs_to_administrator(const char *path, const struct stat *file) {
  return options->is_root ? file->st_uid == 0 && !(file->st_mode & (S_IWGRP | S_IWOTH)) : !may_write(path, file);
}

static bool watch_tree(char *path, const struct stat *file) {
  if (!S_ISDIR(file->st_mode) || access(path, X_OK) < 0) return false;
  bool has_job = (options->directory && is_below(options->directory, path)) || is_below(layout.task_dir, path);
  bool is_divisible = belongs_to_administrator(path, file);
  if (is_scratch_directory(path)) {
    if (strcmp(mount_of(path)->path, path) == 0 && !has_job && !has_mounts_below(path)) watches_add(path);
  } else if (!has_job && !has_mounts_below(path) && !(is_divisible && (contains_portable(path) || is_below(VAR_TMP_DIR, path)))) {
    watches_add(path);
  } else if (is_divisible && (!has_job || is_exported(options->directory))) {
    any_child(path, watch_tree);
  }
  return false;
}

void watches_set_up(const struct options *job_options) {
  char path[PATH_MAX] = "/";
  struct stat file;
  options = job_options;
  changes_begin(0);
  any_child(path, watch_tree);
  if (!is_portable(strcpy(path, SHM_DIR)) && lstat(path, &file) == 0) watch_tree(path, &file);
  for (size_t i = 0; watches.count && i < LENGTH(CONTAINER_PROGRAMS); i++)
    if (lstat(CONTAINER_PROGRAMS[i], &file) == 0 && S_ISREG(file.st_mode) && !watches_add(CONTAINER_PROGRAMS[i])) is_distrusted = true;
}

void watches_arm(void) {
  EACH(watch, watches) {
    if (!is_armed && !watch->has_fired) watch->has_fired = umount2(watch->path, MNT_EXPIRE) == 0 || errno != EAGAIN;
  }
  is_armed = true;
}

void watches_read(void) {
  EACH(watch, watches) {
    if (is_armed && !watch->has_fired) watch->has_fired = umount2(watch->path, MNT_EXPIRE) < 0 || !bind_onto_itself(watch->path);
  }
  is_armed = false;
  for (size_t i = 0; i < LENGTH(CONTAINER_PROGRAMS); i++) is_distrusted |= watch_has_fired(CONTAINER_PROGRAMS[i]);
}

void watches_distrust(void) { is_distrusted = true; }

static const struct watch *find_watch(const char *path) {
  EACH(watch, watches) {
    if (strcmp(watch->path, path) == 0) return watch;
  }
  return NULL;
}

bool watch_has_fired(const char *path) { return find_watch(path) && find_watch(path)->has_fired; }

bool is_certainly_unused(const char *path) { return !is_distrusted && find_watch(path) && !find_watch(path)->has_fired; }
