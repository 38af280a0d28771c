/*
 * Recognizes a file in a job's memory by its name alone. That is needed for directories that many jobs use without
 * spelling them out: /dev/shm, whose names shm_open takes, those in environment variables, and the current one.
 */
#define _GNU_SOURCE
#include "live.h"

#include <ctype.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { DISTINCTIVE_SIZE_MIN = 6, STEM_SIZE_MIN = 3, VARIABLE_SIZE_MAX = 64 };

/* Where a word must occur. A name such as "data" is in the memory of most programs. */
enum context {
  ANYWHERE,
  AFTER_SLASH, /* "/data" or "$DIR/data", but not "other/data" or "$HOME/data" */
  IN_TEMPLATE, /* "$DIR/part$i" or "%s/part%d", for the file "part7" */
  AS_VARIABLE, /* "$DIR" alone or before a wildcard, for every file in that directory */
};

struct name {
  char *word, *path;
  enum context context;
  bool is_found;
};

static LIST(struct name) names;
static bool is_sorted, is_first_byte[UCHAR_MAX + 1];

static void add_word(const char *word, size_t size, const char *path, enum context context) {
  char *copy = duplicate(word);
  copy[size] = 0;
  *APPEND(names) = (struct name){copy, duplicate(path), context, false};
  is_first_byte[(unsigned char)*word] = true;
  is_sorted = false;
}

void names_add(const char *path, bool is_in_current_directory) {
  const char *name = strrchr(path, '/') + 1 + (starts_with(path, SHM_DIR "/sem.") ? strlen("sem.") : 0);
  size_t stem_size = strcspn(name, "0123456789");
  bool is_distinctive = strlen(name) >= DISTINCTIVE_SIZE_MIN && strpbrk(name, "0123456789._-");
  add_word(name, strlen(name), path, is_distinctive || is_in_current_directory ? ANYWHERE : AFTER_SLASH);
  if (name[stem_size] && stem_size >= STEM_SIZE_MIN) add_word(name, stem_size, path, IN_TEMPLATE);
}

void names_add_variable(const char *variable, const char *path) { add_word(variable, strlen(variable), path, AS_VARIABLE); }

void names_clear(void) {
  EACH(name, names) free(name->word), free(name->path);
  CLEAR(names);
  memset(is_first_byte, 0, sizeof is_first_byte);
}

bool is_name_byte(char byte) { return isalnum((unsigned char)byte) || byte == '.' || byte == '_' || byte == '-'; }

/* Whether the text before the slash may stand for the file's directory. */
static bool may_follow_directory(const struct name *name, const char *text, const char *slash) {
  const char *start = slash;
  while (start > text && slash - start < VARIABLE_SIZE_MAX && is_name_byte(start[-1])) start--;
  char before = start > text ? start[-1] : 0;
  if (start == slash) return before == '}' || (before != '~' && access(format("/%s", name->word), F_OK) < 0);
  if (starts_with(start, "./")) return name->context == ANYWHERE;
  return before == '%' || (before == '$' && !starts_with(start, "HOME/"));
}

static bool names_whole_directory(const char *text, const char *word, const char *rest, const char *end) {
  if (word > text && word[-1] == '{') word--;
  if (word == text || word[-1] != '$') return false;
  while (rest < end && (*rest == '}' || *rest == '"')) rest++;
  if (rest == end || *rest != '/') return rest == end || *rest != ':'; /* "${DIR:-/tmp}" starts a longer path. */
  return rest + 1 == end || !(is_name_byte(rest[1]) || rest[1] == '$');
}

static bool has_context(const struct name *name, const char *text, const char *word, const char *rest, const char *end) {
  if (name->context == AS_VARIABLE) return names_whole_directory(text, word, rest, end);
  if (word == text || word[-1] != '/') return name->context == ANYWHERE;
  if (!may_follow_directory(name, text, word - 1)) return false;
  /* "$$" is left out, because scratch.c knows which PIDs are the job's. */
  return name->context != IN_TEMPLATE || (end - rest >= 2 && (*rest == '%' || *rest == '{' || (*rest == '$' && rest[1] != '$')));
}

static int compare_names(const void *one, const void *other) { return strcmp(((const struct name *)one)->word, ((const struct name *)other)->word); }

static size_t lower_bound(const char *word, size_t size) {
  size_t low = 0;
  for (size_t high = names.count; low < high;) {
    size_t middle = low + (high - low) / 2;
    if (strncmp(names.items[middle].word, word, size) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

void names_scan(const char *text, size_t size, size_t frame_bytes, void (*on_found)(const char *path)) {
  if (!names.count) return;
  if (!is_sorted) qsort(names.items, names.count, sizeof *names.items, compare_names);
  is_sorted = true;
  for (const char *word = text, *end = text + size; word < end; word++) {
    if (!is_first_byte[(unsigned char)*word] || (word > text && is_name_byte(word[-1]))) continue;
    size_t length = 0;
    while (word + length < end && is_name_byte(word[length])) length++;
    for (size_t i = lower_bound(word, length); length && i < names.count; i++) {
      struct name *name = &names.items[i];
      if (strncmp(name->word, word, length) != 0 || name->word[length]) break;
      if (name->context == AS_VARIABLE && (size_t)(word - text) < frame_bytes) continue;
      if (name->is_found || !has_context(name, text, word, word + length, end)) continue;
      name->is_found = true;
      on_found(name->path);
    }
  }
}
