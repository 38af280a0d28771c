/*
 * Searches a job's memory for the full paths of local files. The search misses many, so it only adds reasons to keep the
 * job on its host: an older input that the target lacks, or a change in a place that is not observed.
 */
#define _GNU_SOURCE
#include "local_files.h"
#include "remote.h"

#include <ctype.h>
#include <dirent.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

/* Bounds the downtime. Paths live in heaps and stacks, not in large arrays. */
enum { MAPPING_BYTES_MAX = 16 << 20, SCANNED_BYTES_MAX = 64 << 20, CHUNK_PAGES = 64, LOOKUPS_MAX = 20000 };

static const uint64_t PRESENT_OR_SWAPPED = 3ull << 62;

static struct strings roots;     /* the entries of "/" under which a job may write */
static struct strings inherited; /* the paths in the job's first environment, which it need not ever use */
static struct strings found;
static int lookups;

static bool is_ignored(const char *path) {
  return is_system_directory(path) || is_portable(path) || starts_with(path, "/tmp/hsperfdata_") || starts_with(path, "/tmp/mosey-mount-");
}

static void list_roots(void) {
  strings_add(&roots, TMP_DIR "/");
  strings_add(&roots, SHM_DIR "/");
  DIR *entries = opendir("/");
  for (struct dirent *entry; entries && (entry = readdir(entries));) {
    const char *path = format("/%s/", entry->d_name);
    if (*entry->d_name != '.' && !is_ignored(path)) strings_add(&roots, path);
  }
  if (entries) closedir(entries);
}

/* Such a directory changes whenever another program creates an entry in it. */
static bool is_common_directory(const char *path) {
  return contains_portable(path) || contains_any(path, &inherited) || !strchr(path + 1, '/') || is_scratch_directory(path);
}

static void check_path(const char *path) {
  char resolved[PATH_MAX];
  struct stat file;
  if (is_ignored(path) || ++lookups > LOOKUPS_MAX || lstat(path, &file) < 0 || !realpath(path, resolved) || is_ignored(resolved)) return;
  if (S_ISREG(file.st_mode) || (!S_ISSOCK(file.st_mode) && !is_common_directory(resolved))) strings_add(&found, resolved);
}

/* Matches the shell's "{a,b}" and "{1..9}". */
static bool is_brace_expansion(const char *brace) {
  size_t size = strcspn(brace, "}");
  return memchr(brace, ',', size) || memmem(brace, size, "..", 2);
}

/* A pattern stands for its directory, or in a scratch directory for the entries that match more than a wildcard. */
static void check_pattern(char *path, const char *wildcard) {
  char *slash = memrchr(path, '/', (size_t)(wildcard - path)), *name = slash + 1;
  *slash = 0;
  name[strcspn(name, "/")] = 0;
  /* A format string such as "/tmp/part{task}" is not a pattern: as one, it would match the files of other jobs. */
  char *brace = strchr(name, '{');
  if (brace && is_brace_expansion(brace)) brace[0] = '*', brace[1] = 0;
  if (!is_scratch_directory(path)) {
    if (*path) check_path(path);
    return;
  }
  DIR *entries = name[strspn(name, "*?.")] ? opendir(path) : NULL;
  for (struct dirent *entry; entries && (entry = readdir(entries));) {
    char match[PATH_MAX];
    if (fnmatch(name, entry->d_name, FNM_PERIOD) == 0 && snprintf(match, sizeof match, "%s/%s", path, entry->d_name) < PATH_MAX) check_path(match);
  }
  if (entries) closedir(entries);
}

static void check_candidate(const char *start, const char *end) {
  char path[PATH_MAX];
  size_t size = 0;
  while (start + size < end && size < sizeof path - 1 && (unsigned char)start[size] > ' ' && !strchr("\"':;", start[size])) size++;
  memcpy(path, start, size);
  path[size] = 0;
  check_path(path);
  const char *wildcard = strpbrk(path, "*?[{");
  if (wildcard && lookups < LOOKUPS_MAX) check_pattern(path, wildcard);
}

static bool is_name_byte(char byte) { return isalnum((unsigned char)byte) || byte == '.' || byte == '_' || byte == '-'; }

/* "/data/tmp/x" does not name "/tmp/x". free() overwrites the start of a string, and leaves the task directory's suffix. */
static bool continues_path(const char *text, const char *slash) {
  const char *start = slash, *suffix = layout.kind == SANDBOX ? layout.task_dir : layout.task_dir + strlen(TASK_DIR_PREFIX);
  if ((size_t)(slash - text) >= strlen(suffix) && memcmp(slash - strlen(suffix), suffix, strlen(suffix)) == 0) return true;
  while (start > text && is_name_byte(start[-1])) start--;
  return start < slash && start > text && start[-1] == '/';
}

static void scan_text(const char *text, size_t size) {
  const char *end = text + size;
  for (const char *cursor = text; (cursor = memchr(cursor, '/', (size_t)(end - cursor))) && cursor + 1 < end; cursor++) {
    EACH(root, roots) {
      if (cursor[1] == (*root)[1] && strlen(*root) < (size_t)(end - cursor) && memcmp(cursor, *root, strlen(*root)) == 0 && !continues_path(text, cursor))
        check_candidate(cursor, end);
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
      uint64_t start = chunk + first * PAGE;
      if (size && read_memory(mapping->pid, start, text, size)) scan_text(text, size);
      scanned += size;
    }
  }
  return scanned;
}

/* The first process is the guard, whose environment never changes. */
static void list_inherited_paths(const struct snapshot *snapshot) {
  char *variable = NULL, resolved[PATH_MAX];
  size_t capacity = 0;
  FILE *file = snapshot->mappings.count ? fopen(format("/proc/%d/environ", snapshot->mappings.items->pid), "re") : NULL;
  while (file && getdelim(&variable, &capacity, 0, file) > 0) {
    for (char *rest = variable, *path; (path = strsep(&rest, "=:,; "));)
      if (*path == '/' && !is_ignored(path) && realpath(path, resolved)) strings_add(&inherited, resolved);
  }
  if (file) fclose(file);
  free(variable);
}

struct strings named_paths_find(const struct snapshot *snapshot) {
  found = (struct strings){0};
  lookups = 0;
  list_roots();
  list_inherited_paths(snapshot);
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
  strings_clear(&roots);
  strings_clear(&inherited);
  return found;
}
