#define _GNU_SOURCE
#include "layout.h"

#include <stdlib.h>
#include <string.h>

struct layout layout;

struct strings adopted_entries;
const char *const SCRATCH_DIRECTORIES[SCRATCH_DIRECTORY_COUNT] = {TMP_DIR, SHM_DIR, VAR_TMP_DIR};

static struct strings covered, shown_entries;

static const char *in_root(const char *name) { return duplicate(format("%s/%s", layout.root, name)); }

void layout_set(enum layout_kind kind, const char *task_dir) {
  layout.kind = kind;
  layout.task_dir = kind == SANDBOX ? SHM_DIR "/job" : duplicate(task_dir);
  layout.root = kind == SANDBOX ? SHM_DIR : duplicate(format("%s/private", layout.task_dir));
  layout.private_dir = in_root("job");
  layout.replacements = in_root(".named");
  layout.internal_dir = in_root(".mosey");
  layout.guard = in_root(".mosey/guard");
  layout.input = in_root(".mosey/stdin");
  layout.criu_cache = in_root(".mosey/run");
  layout.left_file = in_root(".mosey/left-on-earlier-host");
  if (kind == MIGRATED) layout_cover(TMP_DIR), layout_cover(SHM_DIR);
}

static const char *scratch_directory_of(const char *path) {
  for (size_t i = 0; i < SCRATCH_DIRECTORY_COUNT; i++)
    if (is_below(path, SCRATCH_DIRECTORIES[i])) return SCRATCH_DIRECTORIES[i];
  return NULL;
}

bool is_scratch_directory(const char *path) { return scratch_directory_of(path) && strcmp(path, scratch_directory_of(path)) == 0; }

const char *scratch_entry_of(const char *path) {
  size_t start = scratch_directory_of(path) && !is_scratch_directory(path) ? strlen(scratch_directory_of(path)) + 1 : 0;
  size_t size = start ? strcspn(path + start, "/") : 0;
  bool is_name = size > 2 || strspn(path + start, ".") < size;
  return is_name ? format("%.*s", (int)(start + size), path) : NULL;
}

void layout_cover(const char *path) {
  if (scratch_directory_of(path)) strings_add(&covered, scratch_directory_of(path));
}

bool is_covered(const char *path) { return is_below_any(path, &covered); }

void layout_show(const char *entry) { *APPEND(shown_entries) = duplicate(entry); }

bool is_private_path(const char *path) {
  if (is_below(path, layout.root) || is_below(path, layout.task_dir)) return true;
  return is_covered(path) ? !is_below_any(path, &shown_entries) : is_below_any(path, &adopted_entries);
}

bool is_hidden_path(const char *path) { return layout.kind == PLAIN ? is_below(path, layout.root) : is_private_path(path); }

bool is_saved_with_parent(const char *path) {
  return is_private_path(path) && strcmp(path, layout.root) != 0 && strcmp(path, layout.internal_dir) != 0 && strcmp(path, layout.private_dir) != 0;
}
