/*
 * Records the files that a job uses outside its private directories, and checks them before it resumes.
 *
 * The same path may be another file on another machine. And if the job continued after its checkpoint, it may have changed
 * the file. Data that was only added at the end is truncated and written again; any other change makes the checkpoint
 * useless.
 */
#define _GNU_SOURCE
#include "local_files.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

/*
 * Ordered by how much the job can change the file. LISTED is a directory that the job is reading or has as its working
 * directory. Images store these numbers.
 */
enum use { LIBRARY, READ, LISTED, APPENDED, EXTENDED, READ_AND_EXTENDED, OVERWRITTEN, MAPPED_WRITABLE, USES };

/* A larger file is hashed at its start and end only. A write to a mapped file leaves no timestamp, so all of it is hashed. */
static const int64_t HASHED_BYTES_MAX[USES] = {
    [LIBRARY] = 16 << 10,  [READ] = 1 << 20,         [APPENDED] = 64 << 10,       [EXTENDED] = 16 << 20,
    [READ_AND_EXTENDED] = 16 << 20, [OVERWRITTEN] = 16 << 20, [MAPPED_WRITABLE] = INT64_MAX,
};

enum { NO_HASH = 0 };

struct record {
  char *path;
  enum use use;
  int64_t size, modified_ns;
  uint64_t hash;
  struct identity identity;
  bool is_legacy;      /* from an image that has neither inode nor hash */
  bool must_truncate;
};

static LIST(struct record) records;

/* Detects accidental changes only. Four independent lanes keep it as fast as reading from the page cache. */
static bool hash_range(int fd, int64_t from, int64_t to, uint64_t lanes[4]) {
  static uint64_t words[8192];
  while (from < to) {
    size_t size = to - from < (int64_t)sizeof words ? (size_t)(to - from) : sizeof words;
    if (pread(fd, words, size, from) != (ssize_t)size) return false;
    size_t count = (size + sizeof *words - 1) / sizeof *words;
    memset((char *)words + size, 0, count * sizeof *words - size);
    for (size_t i = 0; i < count; i++) {
      uint64_t mixed = (lanes[i % 4] ^ words[i]) * 0x9e3779b97f4a7c15u;
      lanes[i % 4] = mixed ^ mixed >> 29;
    }
    from += (int64_t)size;
  }
  return true;
}

static bool is_hashed_whole(const struct record *record) { return record->size <= HASHED_BYTES_MAX[record->use]; }

/* Hashes the part of the file that existed at the checkpoint. */
static uint64_t hash_file(const char *path, const struct record *record) {
  uint64_t lanes[4] = {1, 2, 3, 4}, hash = 0;
  int64_t half = HASHED_BYTES_MAX[record->use] / 2;
  int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (fd < 0) return NO_HASH;
  bool is_read = is_hashed_whole(record) ? hash_range(fd, 0, record->size, lanes)
                                         : hash_range(fd, 0, half, lanes) && hash_range(fd, record->size - half, record->size, lanes);
  close(fd);
  for (int i = 0; i < 4; i++) hash = hash * 0x100000001b3u + lanes[i];
  return !is_read ? NO_HASH : hash == NO_HASH ? 1 : hash;
}

/*
 * Network file systems answer stat() from caches. Opening the file refreshes those of NFS and of sshfs itself, and
 * AT_STATX_FORCE_SYNC refreshes the one that the kernel keeps for FUSE.
 */
static bool fresh_stat(const char *path, struct stat *file) {
  int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  struct statx refreshed;
  if (fd >= 0) statx(fd, "", AT_EMPTY_PATH | AT_STATX_FORCE_SYNC, STATX_BASIC_STATS, &refreshed);
  bool is_found = fd >= 0 ? fstat(fd, file) == 0 : stat(path, file) == 0;
  if (fd >= 0) close(fd);
  return is_found;
}

/* ---- at a checkpoint ---- */

static void add(const char *path, enum use use) {
  if (*path != '/' || is_private_path(path) || is_kernel_path(path)) return;
  /* The mappings of one file are adjacent, so searching backwards is quick. */
  for (size_t i = records.count; i-- > 0;) {
    if (strcmp(records.items[i].path, path) != 0) continue;
    if (use > records.items[i].use) records.items[i].use = use;
    return;
  }
  *APPEND(records) = (struct record){.path = duplicate(path), .use = use};
}

static enum use use_of(const struct descriptor *descriptor) {
  int access = descriptor->flags & O_ACCMODE;
  if (access == O_RDONLY) return READ;
  if (descriptor->flags & O_APPEND) return APPENDED;
  return descriptor->position < descriptor->file.st_size ? OVERWRITTEN : access == O_RDWR ? READ_AND_EXTENDED : EXTENDED;
}

static void clear_records(void) {
  EACH(record, records) free(record->path);
  CLEAR(records);
}

/* After a chdir, relative paths must lead to the same files. The node has already checked the job's own directory. */
static void add_current_directory(pid_t pid, const char *job_directory) {
  char path[PATH_MAX];
  ssize_t size = readlink(format("/proc/%d/cwd", pid), path, sizeof path - 1);
  if (size <= 0) return;
  path[size] = 0;
  bool is_on_every_machine = strcmp(path, "/") == 0 || is_scratch_directory(path) || is_system_path(path);
  if (!is_on_every_machine && !(job_directory && is_below(path, job_directory))) add(path, LISTED);
}

void files_write_notes(FILE *notes, const struct snapshot *snapshot, const char *job_directory) {
  EACH(mapping, snapshot->mappings) {
    if (mapping == snapshot->mappings.items || mapping[-1].pid != mapping->pid) add_current_directory(mapping->pid, job_directory);
  }
  EACH(descriptor, snapshot->descriptors) {
    if (descriptor->is_deleted) continue; /* CRIU puts a deleted file into the image. */
    if (S_ISREG(descriptor->file.st_mode)) add(descriptor->path, use_of(descriptor));
    if (S_ISDIR(descriptor->file.st_mode) && descriptor->position != 0) add(descriptor->path, LISTED);
  }
  EACH(mapping, snapshot->mappings) {
    bool is_writable = mapping->is_shared && mapping->may_write;
    if (!mapping->is_deleted) add(mapping->path, is_writable ? MAPPED_WRITABLE : mapping->is_shared ? READ : LIBRARY);
  }
  EACH(record, records) {
    struct stat file;
    if (!fresh_stat(record->path, &file) || !(S_ISREG(file.st_mode) || S_ISDIR(file.st_mode))) continue;
    record->size = file.st_size;
    fprintf(notes, "uses %d %" PRId64 " %" PRId64 " %lu %" PRIx64, record->use, record->size, nanos(file.st_mtim), file.st_ino,
            record->use == LISTED ? NO_HASH : hash_file(record->path, record));
    write_word(notes, record->path, strlen(record->path));
    fputc('\n', notes);
    identity_write_note(notes, "uses-identity", identity_of(record->path, &file));
  }
  clear_records();
}

/* ---- before a restore ---- */

bool files_read_note(char *words) {
  struct record record = {0};
  unsigned use;
  int path_offset = 0;
  if (sscanf(words, "%u %" SCNd64 " %" SCNd64 " %" SCNu64 " %" SCNx64 " %n", &use, &record.size, &record.modified_ns, &record.identity.inode, &record.hash,
             &path_offset) < 5 || use >= USES)
    return false;
  decode_word(words + path_offset);
  record.use = use;
  record.path = duplicate(words + path_offset);
  *APPEND(records) = record;
  return true;
}

bool files_read_identity(const char *words) { return records.count && identity_read_note(words, &records.items[records.count - 1].identity); }

/* Versions 1 and 2 of the image list only the files that were open for writing. */
bool files_read_legacy_note(const char *words) {
  static const enum use uses[] = {OVERWRITTEN, EXTENDED, APPENDED, APPENDED};
  struct record record = {.is_legacy = true};
  unsigned legacy_use;
  int path_offset = 0;
  if (sscanf(words, "%" SCNd64 " %u %" SCNd64 " %n", &record.size, &legacy_use, &record.modified_ns, &path_offset) < 3 ||
      legacy_use >= LENGTH(uses)) return false;
  record.use = uses[legacy_use];
  record.path = duplicate(words + path_offset);
  *APPEND(records) = record;
  return true;
}

/* sshfs and some other file systems report whole seconds only. */
static bool is_same_time(int64_t one, int64_t other) {
  bool is_coarse = one % NANOS_PER_SECOND == 0 || other % NANOS_PER_SECOND == 0;
  return is_coarse ? one / NANOS_PER_SECOND == other / NANOS_PER_SECOND : one == other;
}

static bool has_same_content(const struct record *record, const struct stat *file) {
  if (file->st_size < record->size) return false;
  if (record->is_legacy) return record->use != OVERWRITTEN;
  return record->hash != NO_HASH && hash_file(record->path, record) == record->hash;
}

/* Whether the job can resume with a file that was modified after the checkpoint. */
static bool tolerates_change(struct record *record, const struct stat *file) {
  bool has_grown = file->st_size > record->size;
  /* Other programs may append to such a file as well, so it is never truncated. */
  if (record->use == APPENDED || (record->use <= READ && has_same_content(record, file))) {
    criu_accept_any_size(record->path);
    return true;
  }
  if (!has_same_content(record, file)) return false;
  record->must_truncate = has_grown;
  if (record->use == EXTENDED) return true;
  return is_hashed_whole(record) && (!has_grown || record->use == READ_AND_EXTENDED);
}

/* The path leads to another file. A read-only copy with the same content is as good as the original. */
static bool is_equal_copy(const struct record *record, const struct stat *file, bool looks_unchanged) {
  if (record->use > READ || file->st_size != record->size) return false;
  if (record->hash == NO_HASH) return looks_unchanged; /* a program that may be executed but not read */
  bool is_sample_enough = looks_unchanged || is_hashed_whole(record) || record->use == LIBRARY || is_system_path(record->path);
  return is_sample_enough && has_same_content(record, file);
}

static const char *check(struct record *record, const char *directory, bool *is_stale) {
  struct stat file;
  if (libraries_is_redirected(record->path)) return NULL;
  if (!fresh_stat(record->path, &file)) return format("the job uses %s, which cannot be opened on this node: %s", record->path, strerror(errno));
  if (is_private_path(record->path)) return NULL; /* The image has carried it. */
  /* The working directory is known to be shared, even where a file system invents its own inode numbers. */
  bool is_same = record->is_legacy || is_same_file(record->identity, record->path, &file) || (directory && is_below(record->path, directory));
  bool looks_unchanged = file.st_size == record->size && is_same_time(nanos(file.st_mtim), record->modified_ns);
  if (record->use == LISTED) return is_same ? NULL : format("%s on this node is not the directory that the job was using", record->path);
  if (!is_same) return is_equal_copy(record, &file, looks_unchanged) ? NULL : format("%s on this node is not the file that the job was using", record->path);
  if (looks_unchanged && record->use != MAPPED_WRITABLE && (record->is_legacy || record->use <= READ)) return NULL;
  bool is_unchanged = looks_unchanged && (record->hash == NO_HASH || has_same_content(record, &file));
  if (is_unchanged || tolerates_change(record, &file)) return NULL;
  *is_stale = record->use > READ;
  return format("%s was changed after the checkpoint", record->path);
}

const char *files_restore(const char *directory, bool may_truncate, bool *is_stale) {
  const char *reason = NULL;
  EACH(record, records) {
    if (!reason) reason = check(record, directory, is_stale);
    if (!reason && record->must_truncate && !may_truncate) reason = format("%s was changed after the checkpoint", record->path);
  }
  /* No file is truncated unless all have passed the check. */
  EACH(record, records) {
    if (!reason && record->must_truncate && truncate(record->path, record->size) < 0)
      reason = format("cannot truncate %s to its size at the checkpoint: %s", record->path, strerror(errno));
  }
  clear_records();
  return reason;
}
