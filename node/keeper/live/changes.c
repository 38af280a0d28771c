/* Walks the host's own directories, and finds the files that the job's user may have changed since a given time. */
#define _GNU_SOURCE
#include "local_files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Bounds the downtime. */
enum { EXAMINED_FILES_MAX = 1000000 };

/* Some file systems record times in steps of up to two seconds. */
#define COARSE_STEP_NS (2 * (int64_t)NANOS_PER_SECOND)

static const char *const SYSTEM_DIRECTORIES[] = {"/bin",  "/boot", "/dev",  "/etc", "/lib", "/lib32",       "/lib64",     "/proc",    "/run",
                                                 "/sbin", "/snap", "/sys",  "/usr", "/var/backups", "/var/cache", "/var/lib", "/var/log",
                                                 "/var/mail", "/var/snap", "/var/spool"};

static const struct options *options;
static struct strings portable;
static int64_t changes_since_ns;
static int examined_files;

void changes_set_up(const struct options *job_options) {
  options = job_options;
  EACH(directory, options->portable_directories) strings_add(&portable, *directory);
  if (options->shares_directory && options->directory) strings_add(&portable, options->directory);
  strings_add(&portable, options->images);
  strings_add(&portable, format(HOST_CACHE_DIR, options->host_user));
}

void changes_begin(int64_t since_ns) {
  changes_since_ns = since_ns;
  examined_files = 0;
}

bool changes_exceed_limit(void) { return examined_files > EXAMINED_FILES_MAX; }

bool is_portable(const char *path) { return is_below_any(path, &portable) || is_private_path(path) || mount_of(path)->is_remote; }

bool contains_portable(const char *directory) { return contains_any(directory, &portable); }

/* Desktops mount removable disks below /run/media. */
bool is_system_directory(const char *path) {
  if (is_below(path, SHM_DIR) || is_below(path, "/run/media")) return false;
  for (size_t i = 0; i < LENGTH(SYSTEM_DIRECTORIES); i++)
    if (is_below(path, SYSTEM_DIRECTORIES[i])) return true;
  return false;
}

bool is_node_directory(const char *path) {
  EACH(directory, options->node_directories) {
    if (is_below(path, *directory)) return true;
  }
  return false;
}

static bool is_skipped(const char *directory) {
  return is_node_directory(directory) || is_system_directory(directory) || is_portable(directory) || (mount_of(directory)->is_read_only && !has_mounts_below(directory));
}

bool may_write(const char *path, const struct stat *file) { return file->st_uid == getuid() || (!S_ISLNK(file->st_mode) && access(path, W_OK) == 0); }

bool is_changed(const char *path, const struct stat *file) {
  int64_t latest_ns = nanos(file->st_ctim) + (file->st_ctim.tv_nsec ? 0 : COARSE_STEP_NS);
  return latest_ns >= changes_since_ns && may_write(path, file);
}

static bool visit(char *path, int directory, const char *name, bool may_be_directory, bool (*action)(char *, const struct stat *)) {
  struct stat file;
  size_t size = strlen(path), start = path[1] ? size : 0;
  if (strcmp(name, ".") == 0 || strcmp(name, "..") == 0) return false;
  if (start + 1 + strlen(name) >= PATH_MAX) examined_files = EXAMINED_FILES_MAX;
  if (++examined_files > EXAMINED_FILES_MAX) return true;
  path[start] = '/';
  strcpy(path + start + 1, name);
  bool is_found = !(may_be_directory && is_skipped(path)) && fstatat(directory, name, &file, AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT) == 0 && action(path, &file);
  path[size] = 0;
  return is_found;
}

/* A directory such as pam_tmpdir's /tmp/user can be entered but not listed. Its entries are named after the users. */
static bool any_own_child(char *path, bool (*action)(char *, const struct stat *)) {
  const char *temporary = getenv("TMPDIR"), *user = getenv("USER");
  struct strings names = {0};
  strings_add(&names, format("%u", options->host_user));
  if (user && *user && !strchr(user, '/')) strings_add(&names, user);
  const char *rest = temporary && is_below(temporary, path) ? temporary + strlen(path) : "";
  if (*rest && rest[1]) strings_add(&names, format("%.*s", (int)strcspn(rest + 1, "/"), rest + 1));
  int directory = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
  bool is_found = false;
  EACH(name, names) is_found = is_found || visit(path, directory, *name, true, action);
  if (directory >= 0) close(directory);
  strings_clear(&names);
  return is_found;
}

bool any_child(char *path, bool (*action)(char *path, const struct stat *file)) {
  DIR *entries = opendir(path);
  if (!entries && errno == EMFILE) examined_files = EXAMINED_FILES_MAX + 1;
  if (!entries) return changes_exceed_limit() || any_own_child(path, action);
  bool is_found = false;
  for (struct dirent *entry; !is_found && (entry = readdir(entries));)
    is_found = visit(path, dirfd(entries), entry->d_name, entry->d_type == DT_DIR || entry->d_type == DT_UNKNOWN, action);
  closedir(entries);
  return is_found;
}

bool has_changes(char *path, const struct stat *file) {
  return (!S_ISSOCK(file->st_mode) && is_changed(path, file)) || (S_ISDIR(file->st_mode) && any_child(path, has_changes));
}
