/*
 * Finds files on the machine's own disks that a job has written and closed, and may open again. These stay on the machine.
 *
 * Without privileges, Linux does not show which process wrote a file. A file counts as the job's if it belongs to the job's user,
 * has changed since the job started, and either its path is in the job's memory or it is in /tmp and its name has one of the job's
 * process ids. The job then resumes only where that file is.
 */
#define _GNU_SOURCE
#include "live.h"
#include "remote.h"
#include "snapshot.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <mntent.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

/* Bounds the downtime. Paths live in heaps and stacks, not in large arrays. */
enum { MAPPING_BYTES_MAX = 16 << 20, SCANNED_BYTES_MAX = 64 << 20, CHUNK_PAGES = 64, PATHS_MAX = 64, LOOKUPS_MAX = 20000 };

static const char *const DIRECTORIES[] = {"/tmp", "/var/tmp"};
static const char *const SYSTEM_DIRECTORIES[] = {"/bin", "/dev", "/etc", "/lib", "/lib64", "/proc", "/run", "/sbin", "/sys", "/usr"};
static const char *const NETWORK_TYPES[] = {"9p", "afs", "autofs", "beegfs", "ceph", "cifs", "fuse.", "gpfs", "lustre", "nfs", "smb", "virtiofs"};
static const uint64_t PRESENT_OR_SWAPPED = 3ull << 62;

struct scratch_file {
  char *path;
  ino_t inode;
  int64_t created_ns; /* 0: unknown. Inode numbers alone can be equal on two machines. */
};

static LIST(char *) roots;   /* the entries of "/" under which a job may write */
static LIST(char *) ignored; /* directories that every host sees, or that belong to Mosey */
static LIST(struct scratch_file) found;
static int64_t started_ns;
static int lookups;

static bool is_recent(const char *path, struct stat *file) {
  return lstat(path, file) == 0 && file->st_uid == getuid() && nanos(file->st_ctim) >= started_ns;
}

static int64_t created_ns(const char *path) {
  struct statx file;
  if (statx(AT_FDCWD, path, AT_SYMLINK_NOFOLLOW, STATX_BTIME, &file) < 0 || !(file.stx_mask & STATX_BTIME)) return 0;
  return file.stx_btime.tv_sec * NANOS_PER_SECOND + file.stx_btime.tv_nsec;
}

static bool is_ignored(const char *path) {
  EACH(directory, ignored) {
    if (is_below(path, *directory)) return true;
  }
  return starts_with(path, "/tmp/hsperfdata_") || starts_with(path, "/tmp/mosey-mount-");
}

static void ignore(const char *directory) {
  if (directory && *directory == '/' && directory[1]) *APPEND(ignored) = duplicate(directory);
}

/* The mount table identifies network file systems without an access, which could hang. */
static void ignore_network_mounts(void) {
  FILE *table = setmntent("/proc/self/mounts", "re");
  for (struct mntent *entry; table && (entry = getmntent(table));)
    for (size_t i = 0; i < LENGTH(NETWORK_TYPES); i++)
      if (starts_with(entry->mnt_type, NETWORK_TYPES[i])) ignore(entry->mnt_dir);
  if (table) endmntent(table);
}

static void list_roots(const struct options *options) {
  for (size_t i = 0; i < LENGTH(SYSTEM_DIRECTORIES); i++) ignore(SYSTEM_DIRECTORIES[i]);
  EACH(directory, options->portable_directories) ignore(*directory);
  ignore(getenv("HOME"));
  if (options->directory && strcmp(options->directory, "/tmp") != 0) ignore(options->directory);
  ignore_network_mounts();
  DIR *entries = opendir("/");
  for (struct dirent *entry; entries && (entry = readdir(entries));) {
    const char *path = format("/%s/", entry->d_name);
    if (*entry->d_name != '.' && !is_ignored(path)) *APPEND(roots) = duplicate(path);
  }
  if (entries) closedir(entries);
}

/* Such a directory changes whenever another program creates an entry next to the job's own directories. */
static bool is_common_directory(const char *path) {
  EACH(directory, ignored) {
    if (is_below(*directory, path)) return true;
  }
  return !strchr(path + 1, '/') || strcmp(path, "/var/tmp") == 0;
}

static void check_candidate(const char *start, const char *end) {
  char path[PATH_MAX], resolved[PATH_MAX];
  size_t size = 0;
  while (start + size < end && size < sizeof path - 1 && (unsigned char)start[size] > ' ' && !strchr("\"':;", start[size])) size++;
  memcpy(path, start, size);
  path[size] = 0;
  struct stat file;
  if (found.count == PATHS_MAX || is_ignored(path) || ++lookups > LOOKUPS_MAX || !is_recent(path, &file)) return;
  if (S_ISSOCK(file.st_mode) || !realpath(path, resolved) || is_ignored(resolved) || is_common_directory(resolved)) return;
  EACH(known, found) {
    if (strcmp(known->path, path) == 0) return;
  }
  *APPEND(found) = (struct scratch_file){duplicate(path), file.st_ino, created_ns(path)};
}

static void scan_text(const char *text, size_t size) {
  const char *end = text + size;
  for (const char *cursor = text; (cursor = memchr(cursor, '/', (size_t)(end - cursor))) && cursor + 1 < end; cursor++) {
    EACH(root, roots) {
      if (cursor[1] == (*root)[1] && strlen(*root) < (size_t)(end - cursor) && memcmp(cursor, *root, strlen(*root)) == 0) check_candidate(cursor, end);
    }
  }
}

/* Reads only pages that are in use. Touching the others would add them to the image. */
static size_t scan_mapping(const struct mapping *mapping, int pagemap) {
  static char text[CHUNK_PAGES * PAGE];
  uint64_t entries[CHUNK_PAGES];
  size_t scanned = 0;
  for (uint64_t chunk = mapping->from; chunk < mapping->to; chunk += sizeof text) {
    size_t pages = mapping->to - chunk < sizeof text ? (mapping->to - chunk) / PAGE : CHUNK_PAGES;
    if (pread(pagemap, entries, pages * sizeof *entries, (off_t)(chunk / PAGE * sizeof *entries)) != (ssize_t)(pages * sizeof *entries)) break;
    for (size_t first = 0, last; first < pages; first = last + 1) {
      for (last = first; last < pages && entries[last] & PRESENT_OR_SWAPPED;) last++;
      size_t size = (last - first) * PAGE;
      if (size && read_memory(mapping->pid, chunk + first * PAGE, text, size)) scan_text(text, size);
      scanned += size;
    }
  }
  return scanned;
}

/* A shell builds a name such as /tmp/part.$$ again for each command, so the path is not in its memory. */
static bool is_named_after_process(const char *path, const struct snapshot *snapshot) {
  char *rest;
  for (const char *cursor = path; (cursor = strpbrk(cursor, "0123456789")); cursor = rest) {
    long number = strtol(cursor, &rest, 10);
    EACH(mapping, snapshot->mappings) {
      if (mapping->pid == number) return true;
    }
  }
  return false;
}

static void clear_found(void) {
  EACH(file, found) free(file->path);
  CLEAR(found);
}

static void check_names(const char *parent, const struct snapshot *snapshot) {
  DIR *entries = opendir(parent);
  for (struct dirent *entry; entries && (entry = readdir(entries));) {
    const char *path = format("%s/%s", parent, entry->d_name);
    if (is_named_after_process(entry->d_name, snapshot)) check_candidate(path, path + strlen(path));
  }
  if (entries) closedir(entries);
}

void scratch_write_notes(FILE *notes, const struct snapshot *snapshot, int64_t job_started_ns, const struct options *options) {
  started_ns = job_started_ns;
  lookups = 0;
  list_roots(options);
  for (size_t i = 0; i < LENGTH(DIRECTORIES); i++) check_names(DIRECTORIES[i], snapshot);
  size_t scanned = 0;
  EACH(mapping, snapshot->mappings) {
    bool is_small = mapping->to - mapping->from <= MAPPING_BYTES_MAX || strcmp(mapping->path, "[heap]") == 0;
    if (scanned > SCANNED_BYTES_MAX || !is_small || mapping->is_shared || !(mapping->protection & PROT_WRITE)) continue;
    struct mapping start = *mapping;
    if (start.to - start.from > MAPPING_BYTES_MAX) start.to = start.from + MAPPING_BYTES_MAX;
    int pagemap = open(format("/proc/%d/pagemap", mapping->pid), O_RDONLY | O_CLOEXEC);
    if (pagemap < 0) continue;
    scanned += scan_mapping(&start, pagemap);
    close(pagemap);
  }
  EACH(file, found) {
    fprintf(notes, "scratch %lu", file->inode);
    write_word(notes, file->path, strlen(file->path));
    fprintf(notes, "\nscratch-created-ns %ld\n", file->created_ns);
  }
  clear_found();
  EACH(root, roots) free(*root);
  CLEAR(roots);
  EACH(directory, ignored) free(*directory);
  CLEAR(ignored);
}

void scratch_read_creation_time(const char *words) {
  if (found.count) found.items[found.count - 1].created_ns = atoll(words);
}

bool scratch_read_note(char *words) {
  ino_t inode;
  int path_offset = 0;
  if (sscanf(words, "%lu %n", &inode, &path_offset) < 1) return false;
  decode_word(words + path_offset);
  *APPEND(found) = (struct scratch_file){duplicate(words + path_offset), inode, 0};
  return true;
}

const char *scratch_check(void) {
  const char *reason = NULL;
  EACH(expected, found) {
    struct stat file;
    int64_t created = expected->created_ns ? created_ns(expected->path) : 0;
    if (!reason && (lstat(expected->path, &file) < 0 || file.st_ino != expected->inode || (created && created != expected->created_ns)))
      reason = format("the job may need %s, which was written on its previous host; only files in the default $TMPDIR migrate with the job", expected->path);
  }
  clear_found();
  return reason;
}
