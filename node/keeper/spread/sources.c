/*
 * A copy learns of the outside world only through replies. So it cannot tell a mapped file from a snapshot, provided that
 * it gets no reply after the file has changed.
 */
#define _GNU_SOURCE
#include "deputy.h"

#include "pages.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <string.h>
#include <sys/statfs.h>
#include <time.h>
#include <unistd.h>

/* Some file systems record times in steps of two seconds, so a more recent file could change again unnoticed. */
enum { SETTLED_SECONDS = 3 };
enum { SNAPSHOT_BYTES_MAX = 64 * MIB };

/* The first descriptor cannot block or open a device. */
int sources_open(const char *path, uint64_t inode) {
  char link[32];
  struct stat status;
  struct statfs system;
  int location = open(path, O_PATH | O_CLOEXEC), file = -1;
  if (location < 0) return -1;
  snprintf(link, sizeof link, "/proc/self/fd/%d", location);
  bool is_regular = stat_file(location, &status) && S_ISREG(status.st_mode) && (!inode || status.st_ino == inode);
  if (is_regular && fstatfs(location, &system) == 0 && system.f_type != HUGETLBFS_MAGIC && system.f_type != SYSFS_MAGIC && system.f_type != PROC_SUPER_MAGIC)
    file = open(link, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
  close(location);
  return file;
}

static bool is_installed(int file) {
  char link[32], path[8] = "";
  snprintf(link, sizeof link, "/proc/self/fd/%d", file);
  return readlink(link, path, sizeof path - 1) > 0 && has_prefix(path, "/usr/");
}

static bool is_unchanged(const struct source *source) {
  struct stat now;
  if (source->file < 0) return true;
  if (source->is_leased) return fcntl(source->file, F_GETLEASE) == F_RDLCK;
  return stat_file(source->file, &now) && now.st_size == source->status.st_size && !memcmp(&now.st_mtim, &source->status.st_mtim, sizeof now.st_mtim);
}

static bool read_piece(struct deputy *deputy, const struct source *source, uint64_t offset, void *data, size_t size) {
  link_keep_alive(deputy->link);
  if (source->snapshot) return memcpy(data, source->snapshot + offset, size);
  if (source->file < 0) return tracee_read(&deputy->tracee, source->offset + offset, data, size);
  return pread(source->file, data, size, (off_t)(source->offset + offset)) == (ssize_t)size;
}

static void take_snapshot(struct deputy *deputy, struct source *source) {
  if (source->snapshot || deputy->snapshot_bytes + source->object.size > SNAPSHOT_BYTES_MAX) return;
  uint8_t *contents = allocate(source->object.size);
  if (read_piece(deputy, source, 0, contents, source->object.size)) source->snapshot = contents;
  else free(contents);
  deputy->snapshot_bytes += source->object.size;
}

/* The key is a chain of the pieces' digests. */
static bool identify_by_contents(struct deputy *deputy, struct source *source) {
  uint8_t *buffer = allocate(DIGEST_BYTES + PIECE_BYTES);
  bool is_read = true;
  for (uint64_t offset = 0; is_read && offset < source->object.size; offset += PIECE_BYTES) {
    size_t size = MIN(source->object.size - offset, (uint64_t)PIECE_BYTES);
    memcpy(buffer, source->object.key, DIGEST_BYTES);
    is_read = read_piece(deputy, source, offset, buffer + DIGEST_BYTES, size);
    digest(buffer, DIGEST_BYTES + size, source->object.key);
  }
  free(buffer);
  return is_read;
}

static void identify_by_inode(struct source *source) {
  const struct stat *file = &source->status;
  uint64_t words[] = {file->st_dev, file->st_ino, (uint64_t)file->st_ctim.tv_sec, (uint64_t)file->st_ctim.tv_nsec, source->offset, source->object.size};
  digest(words, sizeof words, source->object.key);
}

static int add(struct deputy *deputy, struct source source, bool is_identified) {
  if (is_identified && deputy->sources.count < OBJECTS_MAX) {
    *APPEND(deputy->sources) = source;
    return (int)deputy->sources.count - 1;
  }
  if (source.file >= 0) close(source.file);
  free(source.snapshot);
  return -1;
}

/* The kernel grants a read lease only while nobody has the file open for writing, and delays the next writer. */
int sources_add_file(struct deputy *deputy, int file, uint64_t offset, uint64_t end, bool is_shared, bool is_code) {
  struct source source = {.file = file, .offset = offset};
  bool is_static = is_installed(file) || (is_code && !is_shared);
  source.is_leased = is_shared && !is_static && fcntl(file, F_SETLEASE, F_RDLCK) == 0;
  source.is_watched = !is_static;
  if (!stat_file(file, &source.status) || (is_shared && !is_static && !source.is_leased)) return add(deputy, source, false);
  source.object.size = MIN(end, MAX((uint64_t)source.status.st_size, offset)) - offset;
  if (!is_static && !source.is_leased) take_snapshot(deputy, &source);
  if (!is_static || time(NULL) - source.status.st_ctim.tv_sec < SETTLED_SECONDS) return add(deputy, source, identify_by_contents(deputy, &source));
  identify_by_inode(&source);
  return add(deputy, source, true);
}

int sources_add_chunk(struct deputy *deputy, uint64_t address) {
  struct source source = {.object.size = CHUNK_BYTES, .file = -1, .offset = address};
  return add(deputy, source, identify_by_contents(deputy, &source));
}

void sources_release_leases(struct deputy *deputy) {
  EACH(source, deputy->sources) {
    if (!source->is_leased || source->is_released || is_unchanged(source)) continue;
    take_snapshot(deputy, source);
    source->is_released = true;
    fcntl(source->file, F_SETLEASE, F_UNLCK);
    deputy->has_changed_file = true;
  }
}

bool sources_have_changed(struct deputy *deputy) {
  EACH(source, deputy->sources) deputy->has_changed_file |= source->is_watched && !is_unchanged(source);
  return deputy->has_changed_file;
}

/* The host keeps a complete object under its key, so an object that has changed is never completed. */
void sources_send(struct deputy *deputy, size_t index) {
  const struct source *source = &deputy->sources.items[index];
  uint8_t *piece = allocate(PIECE_BYTES);
  bool is_read = true;
  for (uint64_t offset = 0; is_read && !deputy->link->is_lost && offset < source->object.size; offset += PIECE_BYTES) {
    size_t size = MIN(source->object.size - offset, (uint64_t)PIECE_BYTES);
    if ((is_read = read_piece(deputy, source, offset, piece, size))) link_send(deputy->link, FRAME_DATA, piece, size);
    sources_release_leases(deputy);
  }
  free(piece);
  bool is_same = source->snapshot || is_unchanged(source);
  deputy->has_changed_file |= !is_same;
  link_send(deputy->link, FRAME_END, &(struct end){is_read && is_same}, sizeof(struct end));
}

void sources_clear(struct deputy *deputy) {
  EACH(source, deputy->sources) {
    if (source->file >= 0) close(source->file);
    free(source->snapshot);
  }
  CLEAR(deputy->sources);
}
