/*
 * Finds files in /tmp and /var/tmp that a job has written and closed, and may open again. These stay on the machine.
 *
 * Without privileges, Linux does not show which process wrote a file. A file counts as the job's if it belongs to the job's user,
 * has changed since the job started, and either its path is in the job's memory or its name has one of the job's process
 * ids. The job then resumes only where that file is.
 */
#define _GNU_SOURCE
#include "live.h"
#include "remote.h"
#include "snapshot.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

/* Bounds the downtime. Paths live in heaps and stacks, not in large arrays. */
enum { MAPPING_BYTES_MAX = 16 << 20, SCANNED_BYTES_MAX = 64 << 20, CHUNK_PAGES = 64, PATHS_MAX = 64 };

static const char *const DIRECTORIES[] = {"/tmp", "/var/tmp"};
static const uint64_t PRESENT_OR_SWAPPED = 3ull << 62;

struct scratch_file {
  char *path;
  ino_t inode;
};

static LIST(char *) recent; /* the changed entries directly in those directories */
static LIST(struct scratch_file) found;
static int64_t started_ns;
static const char *directory;

static bool is_recent(const char *path, struct stat *file) {
  return lstat(path, file) == 0 && file->st_uid == getuid() && nanos(file->st_ctim) >= started_ns;
}

static void list_recent(const char *parent) {
  DIR *entries = opendir(parent);
  for (struct dirent *entry; entries && (entry = readdir(entries));) {
    struct stat file;
    const char *path = format("%s/%s", parent, entry->d_name);
    bool is_ignored = strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0 || starts_with(entry->d_name, "hsperfdata_");
    if (!is_ignored && !(directory && is_below(directory, path)) && is_recent(path, &file)) *APPEND(recent) = duplicate(path);
  }
  if (entries) closedir(entries);
}

static void check_candidate(const char *start, const char *end) {
  char path[PATH_MAX];
  size_t size = 0;
  while (start + size < end && size < sizeof path - 1 && (unsigned char)start[size] > ' ' && !strchr("\"':;", start[size])) size++;
  memcpy(path, start, size);
  path[size] = 0;
  bool is_candidate = false;
  EACH(entry, recent) is_candidate |= is_below(path, *entry);
  EACH(known, found) is_candidate &= strcmp(known->path, path) != 0;
  struct stat file;
  if (is_candidate && found.count < PATHS_MAX && is_recent(path, &file)) *APPEND(found) = (struct scratch_file){duplicate(path), file.st_ino};
}

static void scan_text(const char *text, size_t size) {
  const char *end = text + size;
  for (const char *cursor = text; (cursor = memmem(cursor, (size_t)(end - cursor), "/tmp/", 5)); cursor++)
    check_candidate(cursor - text >= 4 && memcmp(cursor - 4, "/var", 4) == 0 ? cursor - 4 : cursor, end);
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

void scratch_write_notes(FILE *notes, const struct snapshot *snapshot, int64_t job_started_ns, const char *working_directory) {
  started_ns = job_started_ns;
  directory = working_directory;
  for (size_t i = 0; i < LENGTH(DIRECTORIES); i++) list_recent(DIRECTORIES[i]);
  EACH(entry, recent) {
    if (is_named_after_process(*entry, snapshot)) check_candidate(*entry, *entry + strlen(*entry));
  }
  size_t scanned = 0;
  EACH(mapping, snapshot->mappings) {
    bool is_small = mapping->to - mapping->from <= MAPPING_BYTES_MAX || strcmp(mapping->path, "[heap]") == 0;
    if (!recent.count || scanned > SCANNED_BYTES_MAX || !is_small || mapping->is_shared || !(mapping->protection & PROT_WRITE)) continue;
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
    fputc('\n', notes);
  }
  clear_found();
  EACH(entry, recent) free(*entry);
  CLEAR(recent);
}

bool scratch_read_note(char *words) {
  ino_t inode;
  int path_offset = 0;
  if (sscanf(words, "%lu %n", &inode, &path_offset) < 1) return false;
  decode_word(words + path_offset);
  *APPEND(found) = (struct scratch_file){duplicate(words + path_offset), inode};
  return true;
}

const char *scratch_check(void) {
  const char *reason = NULL;
  EACH(expected, found) {
    struct stat file;
    if (!reason && (lstat(expected->path, &file) < 0 || file.st_ino != expected->inode))
      reason = format("the job may need %s, which was written on its previous host; only files in $TMPDIR migrate with the job", expected->path);
  }
  clear_found();
  return reason;
}
