/* Mounts the directories of a job's layout in its mount namespace. */
#define _GNU_SOURCE
#include "../view/view.h"
#include "local_files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

/* Where the host keeps a migrated job's "tmp" and "var/tmp", and after the exit its /dev/shm, in "shm". */
static char storage[] = TMP_DIR "/mosey-migrated-XXXXXX";
static int storage_fd = -1;

static bool bind_file(const char *from, const char *to) {
  int fd = open(to, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600); /* opening /dev/ptmx would allocate a terminal */
  if (fd >= 0) close(fd);
  return mount(from, to, NULL, MS_BIND, NULL) == 0;
}

static bool bind_directory(const char *from, const char *to) {
  mkdir(to, 0700);
  return mount(from, to, NULL, MS_BIND, NULL) == 0;
}

/* CRIU cannot dump a file that was opened in another mount namespace. Pipes belong to none and need no reopening. */
static bool reopen_stream(int fd, bool is_input_file) {
  char fd_path[32], path[PATH_MAX];
  snprintf(fd_path, sizeof fd_path, "/proc/self/fd/%d", fd);
  ssize_t size = readlink(fd_path, path, sizeof path - 1);
  path[size > 0 ? size : 0] = 0;
  if (*path != '/') return true;
  int flags = fcntl(fd, F_GETFL),
      reopened = open(is_input_file ? layout.input : path, (flags & (O_ACCMODE | O_APPEND)) | O_CLOEXEC | O_NOCTTY);
  if (reopened < 0) return false;
  lseek(reopened, lseek(fd, 0, SEEK_CUR), SEEK_SET);
  dup3(reopened, fd, O_CLOEXEC);
  close(reopened);
  return true;
}

/* CRIU caches its kernel feature checks, which take longer than a dump. The cache must be on a tmpfs. */
static int open_criu_cache(const struct options *options) {
  char path[64];
  struct stat info;
  snprintf(path, sizeof path, HOST_CACHE_DIR, options->host_user);
  mkdir(path, 0700);
  int cache = open(path, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
  if (cache < 0 || (fstat(cache, &info) == 0 && info.st_uid == getuid() && !(info.st_mode & 022))) return cache;
  close(cache); /* owned or writable by another user */
  return -1;
}

static const char *mount_tmpfs(const char *path) {
  return mount("tmpfs", path, "tmpfs", MS_NOSUID | MS_NODEV, "mode=1777") < 0 ? format("cannot mount a private %s for the job", path) : NULL;
}

/* Shows entries of the host's directory, which is covered by now. The job's own entries have precedence. */
static const char *show_host_entries(const struct options *options, const struct strings *entries, const char *directory, int host_fd) {
  bool is_shm = strcmp(directory, SHM_DIR) == 0;
  EACH(entry, *entries) {
    struct stat file;
    const char *name = strrchr(*entry, '/') + 1;
    if (!is_below(*entry, directory) || lstat(*entry, &file) == 0 || (is_shm && lstat(format("%s/segments/%s", options->source, name), &file) == 0)) continue;
    if (fstatat(host_fd, name, &file, 0) < 0) continue;
    if (!is_shm) leftovers_add_internal(format("%s%s", storage, *entry));
    if ((S_ISDIR(file.st_mode) ? mkdir(*entry, 0700) : mknod(*entry, S_IFREG | 0600, 0)) == 0 &&
        mount(format("/proc/self/fd/%d/%s", host_fd, name), *entry, NULL, MS_BIND | MS_REC, NULL) == 0)
      layout_show(*entry);
    else if (errno != ENOENT || remove(*entry) < 0) /* Another program may just have deleted the entry. */
      return format("cannot bind-mount %s for the job: %s", *entry, strerror(errno));
  }
  return NULL;
}

/* Moves the job's files in a directory on disk from the image to the storage. */
static bool store_directory(const struct options *options, const char *directory, const char *name) {
  char saved[PATH_MAX], own[sizeof storage + sizeof VAR_TMP_DIR];
  if (!is_covered(directory)) return true;
  snprintf(saved, sizeof saved, "%s/%s", options->source, name);
  snprintf(own, sizeof own, "%s%s", storage, directory);
  if (rename(saved, own) < 0 && !(make_temporary_directory(own) && copy_into(saved, own, NULL, options))) return false;
  return chmod(own, 01777) == 0;
}

static const char *cover_directory(const char *directory) {
  if (strcmp(directory, SHM_DIR) == 0) return mount_tmpfs(directory);
  return bind_directory(format("/proc/self/fd/%d%s", storage_fd, directory), directory) ? NULL : format("cannot mount a private %s for the job", directory);
}

static const char *cover_host_directories(const struct options *options) {
  int host_fds[SCRATCH_DIRECTORY_COUNT];
  if (!mkdtemp(storage) || (storage_fd = leftovers_claim_directory(storage)) < 0) return errno_message("cannot create a directory in " TMP_DIR, errno);
  if (!store_directory(options, TMP_DIR, "tmp") || !store_directory(options, VAR_TMP_DIR, "var-tmp"))
    return "cannot restore the job's files in " TMP_DIR "; it may be full";
  const struct strings *entries = host_files_visible(options);
  /* Covering a directory can hide the image. */
  int image = open(options->source, O_PATH | O_CLOEXEC);
  const char *reason = NULL;
  for (size_t i = 0; i < SCRATCH_DIRECTORY_COUNT; i++) {
    host_fds[i] = is_covered(SCRATCH_DIRECTORIES[i]) ? open(SCRATCH_DIRECTORIES[i], O_PATH | O_CLOEXEC) : -1;
    if (!reason && is_covered(SCRATCH_DIRECTORIES[i])) reason = cover_directory(SCRATCH_DIRECTORIES[i]);
  }
  char source[32];
  snprintf(source, sizeof source, "/proc/self/fd/%d", image);
  if (!reason) reason = copies_extract(source);
  close(image);
  for (size_t i = 0; i < SCRATCH_DIRECTORY_COUNT; i++) {
    if (!reason && host_fds[i] >= 0) reason = show_host_entries(options, entries, SCRATCH_DIRECTORIES[i], host_fds[i]);
    if (host_fds[i] >= 0) close(host_fds[i]);
  }
  return reason;
}

static const char *restore_task_directory(const struct options *options) {
  char saved[PATH_MAX];
  snprintf(saved, sizeof saved, "%s%s", options->source, layout.task_dir);
  if (leftovers_claim_directory(layout.task_dir) < 0) return format("the job's directory %s is in use or cannot be created", layout.task_dir);
  remove_contents(layout.task_dir);
  return copy_into(saved, layout.task_dir, NULL, options) ? NULL : "cannot restore the job's files in " TMP_DIR "; it may be full";
}

static bool has_private_dir, has_criu_cache;

static void bind_criu_cache(int cache) {
  has_criu_cache = true;
  if (cache >= 0) bind_directory(format("/proc/self/fd/%d", cache), layout.criu_cache);
}

static const char *bind_private_dir(const struct options *options) {
  if (!options->private_dir || has_private_dir) return NULL;
  mkdir(options->private_dir, 0700);
  has_private_dir = bind_directory(options->private_dir, layout.private_dir);
  return has_private_dir ? NULL : format("cannot bind-mount the job's directory %s: %s", options->private_dir, strerror(errno));
}

const char *namespace_prepare_checkpoint(const struct options *options) {
  if (mkdir(options->images, 0700) < 0 && errno != EEXIST) return errno_message("cannot create the checkpoint's directory", errno);
  if (!has_criu_cache) {
    int cache = open_criu_cache(options);
    bind_criu_cache(cache);
    if (cache >= 0) close(cache);
  }
  return bind_private_dir(options);
}

static const char *mount_root(const struct options *options, bool defers, int cache) {
  mkdir(layout.root, 0700);
  const char *reason = mount_tmpfs(layout.root);
  if (reason) return reason;
  if (mkdir(layout.internal_dir, 0700) < 0) return format("cannot create %s", layout.internal_dir);
  cover_ssh_config(layout.internal_dir);
  if (!defers) bind_criu_cache(cache);
  if (options->private_dir && (!defers || access(options->private_dir, F_OK) == 0)) reason = bind_private_dir(options);
  if (reason) return reason;
  if (options->input_file && !bind_file(options->input_file, layout.input))
    return format("cannot bind-mount the job's stdin file %s", options->input_file);
  return NULL;
}

const char *namespace_set_up(const struct options *options, bool is_restore, const int streams[3]) {
  /* As a slave, the job sees what the machine mounts later. Automounts depend on that. */
  if (mount("none", "/", NULL, MS_REC | MS_SLAVE, NULL) < 0) return errno_message("cannot mount in a user namespace", errno);
  if (has_pid_namespace() && mount("proc", "/proc", "proc", MS_NOSUID | MS_NODEV | MS_NOEXEC, NULL) < 0) return "cannot mount a private /proc for the job";
  /* The host's terminals belong to a group that is not mapped here. On failure the job can still run without any. */
  if (has_pid_namespace() && mount("devpts", "/dev/pts", "devpts", MS_NOSUID | MS_NOEXEC, "newinstance,ptmxmode=0666,mode=0620") == 0)
    bind_file("/dev/pts/ptmx", "/dev/ptmx");
  bool defers = layout.kind == PLAIN && !is_restore; /* most tasks end before their first checkpoint */
  /* The cache is opened first, because a private /dev/shm hides it. */
  int cache = defers ? -1 : open_criu_cache(options);
  const char *reason = is_covered(TMP_DIR) || is_covered(VAR_TMP_DIR) ? cover_host_directories(options) : NULL;
  if (layout.kind == PLAIN && is_restore) reason = restore_task_directory(options);
  if (layout.kind == PLAIN && !reason) reason = segments_prepare();
  if (!reason) reason = mount_root(options, defers, cache);
  if (cache >= 0) close(cache);
  if (!reason) reason = copies_watch_left_files();
  if (is_restore || layout.kind == SANDBOX) mount_table_read();
  if (!reason) watches_set_up(options);
  for (int i = 0; i < 3 && !reason; i++)
    if (!reopen_stream(streams[i], i == 0 && options->input_file)) reason = "cannot reopen the job's stdin, stdout or stderr";
  return reason;
}

/* A semaphore is no result. */
static bool is_left_in_shm(const char *path) {
  return scratch_entry_of(path) && is_saved_with_parent(path) && strcmp(path, layout.replacements) != 0 && !starts_with(path, SHM_DIR "/sem.");
}

static void note_discarded_files(void) {
  char *first = NULL;
  size_t count = 0;
  DIR *entries = opendir(SHM_DIR);
  for (struct dirent *entry; entries && (entry = readdir(entries));) {
    const char *path = format(SHM_DIR "/%s", entry->d_name);
    if (is_left_in_shm(path) && count++ == 0) first = duplicate(path);
  }
  if (entries) closedir(entries);
  if (first) leftovers_add_note(format("discarded %s, because --move live made " SHM_DIR " private to the task", describe_files(first, count)));
  free(first);
}

static void discard_copy(const char *path) { leftovers_add_internal(format("%s%s", storage, is_below(path, SHM_DIR) ? path + strlen("/dev") : path)); }

void namespace_finish(const struct options *options) {
  copies_finish(discard_copy);
  if (layout.kind == SANDBOX) note_discarded_files();
  if (layout.kind == MIGRATED && !(fchdir(storage_fd) == 0 && copy_into(SHM_DIR, "shm", is_left_in_shm, options)))
    leftovers_add_note("cannot keep all files of the task's private " SHM_DIR "; " TMP_DIR " may be full");
}
