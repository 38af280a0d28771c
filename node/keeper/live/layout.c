#define _GNU_SOURCE
#include "layout.h"

#include <stdlib.h>
#include <string.h>

struct layout layout;

static struct strings exceptions;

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
}

const char *scratch_entry_of(const char *path) {
  size_t start = starts_with(path, TMP_DIR "/") ? sizeof TMP_DIR : starts_with(path, SHM_DIR "/") ? sizeof SHM_DIR : 0;
  size_t size = start ? strcspn(path + start, "/") : 0;
  bool is_name = size > 2 || strspn(path + start, ".") < size;
  return is_name ? format("%.*s", (int)(start + size), path) : NULL;
}

void layout_add_exception(const char *entry) { strings_add(&exceptions, entry); }

void layout_clear_exceptions(void) { strings_clear(&exceptions); }

bool is_private_path(const char *path) {
  if (is_below(path, layout.root) || is_below(path, layout.task_dir)) return true;
  if (layout.kind != MIGRATED) return is_below_any(path, &exceptions);
  return (is_below(path, TMP_DIR) || is_below(path, SHM_DIR)) && !is_below_any(path, &exceptions);
}

bool is_hidden_path(const char *path) { return layout.kind == PLAIN ? is_below(path, layout.root) : is_private_path(path); }

bool is_saved_with_parent(const char *path) {
  return is_private_path(path) && strcmp(path, layout.root) != 0 && strcmp(path, layout.internal_dir) != 0 && strcmp(path, layout.private_dir) != 0;
}
