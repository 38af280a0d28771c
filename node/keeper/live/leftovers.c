/*
 * Tracks what a job has in the host's /tmp and /dev/shm, and keeps or deletes it afterwards. SIGKILL ends a job and its
 * supervisor together, so the list is a file, which the supervisor keeps locked. Each line is KIND NUMBER WORD:
 *
 *   directory LAYOUT PATH  the task directory of a plain job, or the directory with a migrated job's scratch files
 *   internal 0 PATH        a mount point or one of Mosey's directories in there, which is never kept
 *   runtime 0 PATH         the job's $XDG_RUNTIME_DIR, whose files are reported and discarded
 *   empty 0 PATH           a directory that is kept unless it is empty
 *   segment INODE PATH     shared memory that is in the last checkpoint
 *   note 0 TEXT            a message for the user
 */
#define _GNU_SOURCE
#include "live.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

enum { LOCK_POLL_MS = 10, EXIT_TIMEOUT_MS = 30000, SUCCESSOR_TIMEOUT_MS = 200, OPEN_DIRECTORIES_MAX = 16, NAME_SHOWN_MAX = 80 };

static const char *list_path;
static FILE *list;
static long segments_offset = -1;
static int directory_fd = -1;

static bool await_lock(int fd, int timeout_ms) {
  for (int waited = 0; flock(fd, LOCK_EX | LOCK_NB) < 0 && errno == EWOULDBLOCK; waited += LOCK_POLL_MS) {
    if (waited >= timeout_ms) return false;
    usleep(LOCK_POLL_MS * 1000);
  }
  return true;
}

/* Returns -1 unless the directory is this user's. The lock also keeps systemd-tmpfiles away. */
static int lock_directory(const char *path, int timeout_ms) {
  struct stat file;
  int fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
  if (fd < 0) return -1;
  if (fstat(fd, &file) == 0 && file.st_uid == getuid() && await_lock(fd, timeout_ms) && fstat(fd, &file) == 0 && file.st_nlink > 0) return fd;
  close(fd);
  return -1;
}

/* ---- while the job runs ---- */

void leftovers_use_list(const char *path) { list_path = path; }

static bool add_line(const char *kind, unsigned long number, const char *word) {
  if (!list_path) return true;
  if (!list && (list = fopen(list_path, "we"))) flock(fileno(list), LOCK_EX | LOCK_NB);
  if (!list) return false;
  fprintf(list, "%s %lu", kind, number);
  write_word(list, word, strlen(word));
  return fputc('\n', list) != EOF && fflush(list) == 0;
}

int leftovers_claim_directory(const char *path) {
  /* The clean-up after the previous attempt may delete the directory while this process waits for the lock. */
  for (int attempt = 0; attempt < 2 && directory_fd < 0; attempt++) {
    mkdir(path, 0700);
    directory_fd = lock_directory(path, EXIT_TIMEOUT_MS);
  }
  if (directory_fd < 0 || !add_line("directory", layout.kind == PLAIN ? PLAIN : MIGRATED, path)) return -1;
  const char *prefix = layout.kind == PLAIN ? "" : path;
  leftovers_add_internal(format("%s%s", prefix, layout.root));
  add_line("runtime", 0, format("%s%s/run", prefix, layout.task_dir));
  add_line("empty", 0, format("%s%s/tmp", prefix, layout.task_dir));
  add_line("empty", 0, format("%s%s", prefix, layout.task_dir));
  return directory_fd;
}

void leftovers_add_internal(const char *path) { add_line("internal", 0, path); }

void leftovers_add_note(const char *text) { add_line("note", 0, text); }

void leftovers_set_segments(const struct strings *paths) {
  if (!list) return;
  if (segments_offset < 0) segments_offset = ftell(list);
  if (ftruncate(fileno(list), segments_offset) == 0) fseek(list, segments_offset, SEEK_SET);
  struct stat file;
  EACH(path, *paths) {
    if (lstat(*path, &file) == 0) add_line("segment", file.st_ino, *path);
  }
}

void leftovers_unlock(void) {
  if (directory_fd >= 0) close(directory_fd);
  if (list) fclose(list);
  directory_fd = -1;
  list = NULL;
}

const char *describe_files(const char *first, size_t count) {
  const char *name = format("%.*s%s", NAME_SHOWN_MAX, first, strlen(first) > NAME_SHOWN_MAX ? "..." : "");
  return count == 1 ? name : format("%s and %zu more", name, count - 1);
}

/* ---- afterwards, outside the job's namespaces ---- */

static char *first_file;
static size_t file_count;

static int count_file(const char *path, const struct stat *file, int kind, struct FTW *position) {
  (void)position;
  bool may_hold_data = kind == FTW_DNR || kind == FTW_NS || S_ISREG(file->st_mode) || S_ISLNK(file->st_mode);
  if (may_hold_data && file_count++ == 0) first_file = duplicate(path);
  return 0;
}

static int count_nonempty_file(const char *path, const struct stat *file, int kind, struct FTW *position) {
  return kind == FTW_F && file->st_size > 0 ? count_file(path, file, kind, position) : 0;
}

static bool has_nonempty_files(const char *directory) {
  return nftw(directory, count_nonempty_file, OPEN_DIRECTORIES_MAX, FTW_PHYS | FTW_MOUNT) == 0 && file_count > 0;
}

bool leftovers_has_runtime_files(void) { return has_nonempty_files(format("%s/run", layout.task_dir)); }

static void discard_runtime_directory(const char *directory, bool reports) {
  if (rmdir(directory) == 0) return;
  if (reports && has_nonempty_files(directory))
    printf("discarded %s, because each task has its own runtime directory\n",
           describe_files(format("$XDG_RUNTIME_DIR%s", first_file + strlen(directory)), file_count));
  free(first_file);
  first_file = NULL;
  file_count = 0;
  remove_tree(directory);
}

static void report_or_remove(const char *directory) {
  if (nftw(directory, count_file, OPEN_DIRECTORIES_MAX, FTW_PHYS | FTW_MOUNT) == 0 && file_count == 0) {
    remove_tree(directory);
    return;
  }
  const char *name = first_file ? first_file + strlen(directory) : "files";
  printf("the task migrated, and left %s in its private directories; see %s\n",
         describe_files(format("%s%s", starts_with(name, "/shm/") ? "/dev" : "", name), file_count ? file_count : 1), directory);
}

void leftovers_release(bool keeps_files) {
  FILE *file = list_path ? fopen(list_path, "re") : NULL;
  if (!file) return;
  await_lock(fileno(file), EXIT_TIMEOUT_MS);
  char *line = NULL, *directory = NULL, kind[16];
  size_t capacity = 0;
  bool has_migrated = false;
  unsigned long number;
  for (int offset; getline(&line, &capacity, file) > 0 && sscanf(line, "%15s %lu %n", kind, &number, &offset) == 2;) {
    char *word = line + offset, *end = strchr(word, '\n');
    struct stat segment;
    if (!end) break; /* The disk was full, and a part of a path could name another directory. */
    *end = 0;
    decode_word(word);
    if (strcmp(kind, "directory") == 0) {
      /* A later attempt on this node may have taken the files over. */
      if ((directory_fd = lock_directory(word, SUCCESSOR_TIMEOUT_MS)) < 0) break;
      directory = duplicate(word);
      has_migrated = number == MIGRATED;
    }
    if (strcmp(kind, "internal") == 0) remove_tree(word);
    if (strcmp(kind, "runtime") == 0) discard_runtime_directory(word, keeps_files);
    if (strcmp(kind, "empty") == 0 && keeps_files) rmdir(word);
    if (strcmp(kind, "note") == 0 && keeps_files) puts(word);
    if (strcmp(kind, "segment") == 0 && !keeps_files && lstat(word, &segment) == 0 && segment.st_ino == number && !is_file_in_use(word))
      remove_tree(word);
  }
  if (directory && !keeps_files) remove_tree(directory);
  if (directory && keeps_files && has_migrated) report_or_remove(directory);
  unlink(list_path);
  leftovers_unlock();
  fclose(file);
  free(directory);
  free(line);
}
