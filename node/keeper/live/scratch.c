/*
 * Chooses the files in the host's /tmp, /var/tmp and /dev/shm that a checkpoint carries: each entry in which the job's user
 * may have changed something, with all its contents. Most of them can belong to other programs, which costs only a copy.
 */
#define _GNU_SOURCE
#include "local_files.h"

#include <fcntl.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { CARRIED_MIB_MAX = 64, CARRIED_FILES_MAX = 10000 };
/* For unchanged files, in one entry and in all. */
enum { OLDER_ENTRY_BYTES_MAX = 1 << 20, OLDER_ENTRY_FILES_MAX = 100, OLDER_BYTES_MAX = 8 << 20, OLDER_FILES_MAX = 1000 };

/* The directories of other tasks, of Mosey's daemons and commands, and the statistics of JVMs (deleted.c). */
static const char *const FOREIGN_ENTRIES[] = {"mosey-task-*", "mosey-migrated-*", "mosey-mount-*", "mosey-*[0-9]", "mosd-live-*", "hsperfdata_*"};
/* Kerberos tickets, grid proxies and tokens, and the keys of X11 and ssh-agent. */
static const char *const CREDENTIALS[] = {"krb5cc*", "x509up_u*", "bt_u[0-9]*", "xauth[-_]*", ".xauth*", "*Xauthority", "serverauth.*", "ssh-??????*"};
static const char *const CREDENTIAL_VARIABLES[] = {"BEARER_TOKEN_FILE", "ICEAUTHORITY", "KRB5CCNAME", "X509_USER_PROXY", "XAUTHORITY"};

static struct scratch found;
static const struct strings *named_paths;
static bool is_directory_used;
static const struct snapshot *job;
static int64_t older_bytes, older_bytes_max;
static size_t older_files_max;

static bool matches_any(const char *path, const char *const *patterns, size_t count) {
  for (size_t i = 0; i < count; i++)
    if (fnmatch(patterns[i], strrchr(path, '/') + 1, 0) == 0) return true;
  return false;
}

/* Kerberos puts a type before the path. */
static bool is_credential(const char *path) {
  for (size_t i = 0; i < LENGTH(CREDENTIAL_VARIABLES); i++) {
    const char *value = getenv(CREDENTIAL_VARIABLES[i]), *file = value ? strchr(value, '/') : NULL;
    if (file && strcmp(path, file) == 0) return true;
  }
  return matches_any(path, CREDENTIALS, LENGTH(CREDENTIALS)) || (session_directory() && strcmp(path, session_directory()) == 0);
}

/* A $TMPDIR that the job has inherited is shared with other programs, like /tmp itself. */
static bool leads_to_temporary_directory(const char *path) { return getenv("TMPDIR") && is_below(getenv("TMPDIR"), path); }

static bool is_foreign(const char *entry) {
  return is_private_path(entry) || (matches_any(entry, FOREIGN_ENTRIES, LENGTH(FOREIGN_ENTRIES)) && !leads_to_temporary_directory(entry));
}

static bool refuse(const char *path, const char *problem) {
  if (found.obstacle) return true;
  found.obstacle = duplicate(format("the job may need %s on %s, %s; delete other programs' files there, and keep the job's in $MOSEY_TMPDIR", path, node_name(), problem));
  found.obstacle_path = duplicate(path);
  return true;
}

static void add_file(const char *path, const struct stat *file) {
  *APPEND(found.bundle) = (struct bundled_file){duplicate(path), *file, data_bytes(path, file), NULL};
}

/* Returns true if the files cannot be carried. A socket is useless without its server, and CRIU creates the job's own. */
static bool add_tree(char *path, const struct stat *file) {
  if (S_ISSOCK(file->st_mode) || is_credential(path) || (!may_write(path, file) && S_ISREG(file->st_mode) && access(path, R_OK) < 0)) return false;
  if (found.bundle.count >= CARRIED_FILES_MAX)
    return refuse(scratch_entry_of(path), format("and more than %d changed scratch files cannot migrate", CARRIED_FILES_MAX));
  if (S_ISDIR(file->st_mode) && is_changed(path, file) && access(path, R_OK) < 0) return refuse(path, "which it cannot list");
  if (S_ISDIR(file->st_mode) && any_child(path, add_tree)) return true;
  add_file(path, file);
  return false;
}

static void truncate_bundle(struct bundle *bundle, size_t count) {
  while (bundle->count > count) free(bundle->items[--bundle->count].path);
  if (!count) CLEAR(*bundle);
}

/* Returns true if the tree is too large, or is not just the user's data. */
static bool add_older_tree(char *path, const struct stat *file) {
  if (file->st_uid != getuid() || S_ISSOCK(file->st_mode) || S_ISFIFO(file->st_mode) || is_credential(path)) return true;
  if ((!S_ISLNK(file->st_mode) && access(path, R_OK) < 0) || (S_ISDIR(file->st_mode) && any_child(path, add_older_tree))) return true;
  *APPEND(found.older) = (struct bundled_file){.path = duplicate(path), .file = *file};
  older_bytes += S_ISREG(file->st_mode) ? file->st_size : 0;
  return older_bytes > older_bytes_max || found.older.count > older_files_max;
}

/* Another program may use such an entry too, so files.c must find the same one on the target. */
static bool is_open_to_change(const char *entry) {
  EACH(descriptor, job->descriptors) {
    if ((descriptor->flags & O_ACCMODE) != O_RDONLY && is_below(descriptor->path, entry)) return true;
  }
  EACH(mapping, job->mappings) {
    if (mapping->is_shared && is_below(mapping->path, entry)) return true;
  }
  return false;
}

static void add_older_entry(char *path, const struct stat *file) {
  size_t count = found.older.count;
  int64_t bytes = older_bytes;
  host_files_add_older(path, file);
  if (layout.kind != PLAIN || is_below(path, VAR_TMP_DIR) || !is_directory_used || is_open_to_change(path)) return;
  older_bytes_max = bytes + OLDER_ENTRY_BYTES_MAX < OLDER_BYTES_MAX ? bytes + OLDER_ENTRY_BYTES_MAX : OLDER_BYTES_MAX;
  older_files_max = count + OLDER_ENTRY_FILES_MAX < OLDER_FILES_MAX ? count + OLDER_ENTRY_FILES_MAX : OLDER_FILES_MAX;
  if (!add_older_tree(path, file)) return;
  truncate_bundle(&found.older, count);
  older_bytes = bytes;
}

static bool survey_temporary_entry(char *path, const struct stat *file) {
  if (!S_ISDIR(file->st_mode) || !leads_to_temporary_directory(path)) return !is_foreign(path) && has_changes(path, file) && add_tree(path, file);
  size_t count = found.bundle.count;
  bool has_failed = any_child(path, survey_temporary_entry);
  if (found.bundle.count > count) add_file(path, file);
  return has_failed;
}

static bool survey_entry(char *path, const struct stat *file) {
  size_t count = found.bundle.count;
  if (is_foreign(path)) return false;
  if (is_credential(path)) {
    host_files_add(path);
  } else if (contains_portable(path) || has_mounts_below(path)) {
    /* The job needs the target's own entry, so a copy cannot take its place. */
    host_files_add(path);
    if (is_directory_used) disks_examine_tree(path, file);
  } else if (S_ISDIR(file->st_mode) && leads_to_temporary_directory(path)) {
    if (is_directory_used) survey_temporary_entry(path, file);
  } else if (is_directory_used && has_changes(path, file)) {
    add_tree(path, file);
  } else {
    add_older_entry(path, file);
  }
  if (changes_exceed_limit()) refuse(path, "which has too many files to check");
  if (found.bundle.count > count || (found.obstacle && has_changes(path, file))) *APPEND(found.entries) = duplicate(path);
  return false;
}

static bool names_change_in(const char *directory) {
  EACH(path, *named_paths) {
    struct stat file;
    if (is_below(*path, directory) && lstat(*path, &file) == 0 && is_changed(*path, &file)) return true;
  }
  return false;
}

/* A covered directory is private, but it can show entries of the host's. */
static void survey_directory(const char *directory) {
  char path[PATH_MAX];
  struct stat file;
  if (lstat(strcpy(path, directory), &file) < 0 || !S_ISDIR(file.st_mode) || (!is_covered(directory) && is_portable(directory))) return;
  is_directory_used = !is_certainly_unused(directory) || names_change_in(directory);
  if (any_child(path, survey_entry)) refuse(directory, "which has too many files to check");
}

/* ---- obstacles to carrying ---- */

static bool is_open(const struct stat *file, const struct snapshot *snapshot) {
  EACH(descriptor, snapshot->descriptors) {
    if (descriptor->file.st_ino == file->st_ino && descriptor->file.st_dev == file->st_dev) return true;
  }
  EACH(mapping, snapshot->mappings) {
    if (mapping->inode == file->st_ino) return true;
  }
  return false;
}

static bool is_named(const char *path) {
  EACH(name, *named_paths) {
    if (is_below(path, *name)) return true;
  }
  return false;
}

/* An older file may have had this size before, unless another program is still using it. */
static bool has_other_writer(const struct bundled_file *copy, const struct snapshot *snapshot, struct written written) {
  int64_t written_bytes = mount_of(copy->path)->counts_writes ? written.to_disks : written.in_all;
  if (copy->bytes <= written_bytes || is_open(&copy->file, snapshot) || is_named(copy->path)) return false;
  struct stat at_birth = copy->file;
  int64_t created_ns = identity_of(copy->path, &copy->file).created_ns;
  at_birth.st_ctim = (struct timespec){created_ns / NANOS_PER_SECOND, created_ns % NANOS_PER_SECOND};
  return is_changed(copy->path, &at_birth) || is_file_in_use(copy->path);
}

static int compare_sizes(const void *one, const void *other) {
  int64_t first = (*(struct bundled_file *const *)one)->bytes, second = (*(struct bundled_file *const *)other)->bytes;
  return (first < second) - (first > second);
}

/* Above the limit, a file stays behind if it is larger than all that the job has written. copies.c watches its place. */
static void limit_size(struct bundled_file **files, const struct snapshot *snapshot, struct written written) {
  int64_t excess = -((int64_t)CARRIED_MIB_MAX << 20);
  const struct bundled_file *largest = NULL;
  EACH(file, found.bundle) excess += file->bytes;
  qsort(files, found.bundle.count, sizeof *files, compare_sizes);
  for (size_t i = 0; excess > 0 && i < found.bundle.count; i++) {
    if (has_other_writer(files[i], snapshot, written)) {
      files[i]->link_to = layout.left_file;
      excess -= files[i]->bytes;
      if (!found.first_left) found.first_left = duplicate(files[i]->path);
    } else if (!largest) {
      largest = files[i];
    }
  }
  if (excess > 0) refuse(largest->path, format("and more than %d MiB of changed scratch files cannot migrate", CARRIED_MIB_MAX));
}

static int compare_inodes(const void *one, const void *other) {
  const struct stat *first = &(*(struct bundled_file *const *)one)->file, *second = &(*(struct bundled_file *const *)other)->file;
  if (first->st_dev != second->st_dev) return first->st_dev < second->st_dev ? -1 : 1;
  return (first->st_ino > second->st_ino) - (first->st_ino < second->st_ino);
}

static void check_hard_links(struct bundled_file **files) {
  qsort(files, found.bundle.count, sizeof *files, compare_inodes);
  for (size_t start = 0, end; start < found.bundle.count; start = end) {
    for (end = start + 1; end < found.bundle.count && compare_inodes(&files[start], &files[end]) == 0;) end++;
    bool may_change = S_ISREG(files[start]->file.st_mode) && (files[start]->file.st_mode & S_IWUSR);
    if (may_change && !files[start]->link_to && end - start < files[start]->file.st_nlink)
      refuse(files[start]->path, "which has a hard link elsewhere");
  }
}

static void check_open_files(const struct snapshot *snapshot) {
  struct file_numbers numbers = {0};
  EACH(descriptor, snapshot->descriptors) {
    if (descriptor->is_deleted || S_ISDIR(descriptor->file.st_mode) || !is_below_any(descriptor->path, &found.entries)) continue;
    if (is_sqlite_database(descriptor)) refuse(descriptor->path, "and SQLite stops writing to a database that was copied");
    *APPEND(numbers) = (struct file_number){descriptor->path, descriptor->file.st_dev, mount_of(descriptor->path)->device, descriptor->file.st_ino};
  }
  EACH(mapping, snapshot->mappings) {
    if (mapping->is_shared && !mapping->is_deleted && is_below_any(mapping->path, &found.entries)) *APPEND(numbers) = number_of(mapping);
  }
  const char *path = NULL;
  pid_t user = found.obstacle ? 0 : find_outside_user(&numbers, &path);
  if (user) refuse(path, user > 0 ? format("which process %d outside the job is using too", user) : "and the search for its other users timed out");
  CLEAR(numbers);
}

/* The job sees the target's entries for the older files that it has open, and files.c compares them. */
static void show_open_entries(const struct snapshot *snapshot) {
  EACH(descriptor, snapshot->descriptors) {
    if (!descriptor->is_deleted) host_files_add(descriptor->path);
  }
  EACH(mapping, snapshot->mappings) {
    char current[PATH_MAX] = "";
    if (!mapping->is_deleted) host_files_add(mapping->path);
    bool is_first = mapping == snapshot->mappings.items || mapping[-1].pid != mapping->pid;
    if (is_first && readlink(format("/proc/%d/cwd", mapping->pid), current, sizeof current - 1) > 0) host_files_add(current);
  }
}

static bool is_bundled(const char *path) {
  EACH(file, found.bundle) {
    if (strcmp(file->path, path) == 0) return true;
  }
  return false;
}

static void require_named_files(void) {
  EACH(path, *named_paths) {
    struct stat file;
    if (!scratch_entry_of(*path) || is_credential(*path) || is_bundled(*path) || lstat(*path, &file) < 0) continue;
    host_files_add(*path);
    if (!is_changed(*path, &file)) host_files_require(*path);
    else if (!is_below_any(*path, &found.entries)) pins_add(*path, NULL);
  }
}

struct scratch scratch_survey(const struct snapshot *snapshot, const struct strings *named, struct written written) {
  found = (struct scratch){0};
  named_paths = named;
  job = snapshot;
  older_bytes = 0;
  for (size_t i = 0; i < SCRATCH_DIRECTORY_COUNT; i++) survey_directory(SCRATCH_DIRECTORIES[i]);
  struct bundled_file **files = allocate(found.bundle.count * sizeof *files);
  for (size_t i = 0; i < found.bundle.count; i++) files[i] = &found.bundle.items[i];
  limit_size(files, snapshot, written);
  check_hard_links(files);
  free(files);
  check_open_files(snapshot);
  show_open_entries(snapshot);
  require_named_files();
  if (found.obstacle) {
    truncate_bundle(&found.bundle, 0);
    truncate_bundle(&found.older, 0);
    free(found.first_left);
    found.first_left = NULL;
  }
  return found;
}

void scratch_free(struct scratch *scratch) {
  truncate_bundle(&scratch->bundle, 0);
  truncate_bundle(&scratch->older, 0);
  strings_clear(&scratch->entries);
  free(scratch->obstacle);
  free(scratch->obstacle_path);
  free(scratch->first_left);
  *scratch = (struct scratch){0};
}

static bool is_changed_entry(char *path, const struct stat *file) { return !is_foreign(path) && !is_credential(path) && has_changes(path, file); }

bool scratch_has_changes(void) {
  char path[PATH_MAX];
  for (size_t i = 0; i < SCRATCH_DIRECTORY_COUNT; i++)
    if (!is_portable(strcpy(path, SCRATCH_DIRECTORIES[i])) && any_child(path, is_changed_entry)) return true;
  return false;
}
