/*
 * Decides which entries of a host's /tmp and /dev/shm a migrated job still sees: those that it was using when it arrived,
 * and those that contain a mount or one of Mosey's directories.
 */
#define _GNU_SOURCE
#include "live.h"

#include <mntent.h>
#include <stdlib.h>
#include <string.h>

struct input {
  char *path;
  int64_t size; /* -1 for a directory */
};

static struct strings entries;
static LIST(struct input) inputs;

static bool is_host_file(const char *path) { return layout.kind != SANDBOX && scratch_entry_of(path) && !is_private_path(path); }

static void add_entry_of(const char *path) {
  const char *entry = path ? scratch_entry_of(path) : NULL;
  if (entry) strings_add(&entries, entry);
}

void host_files_add(const char *path) {
  struct stat file;
  if (is_host_file(path) && lstat(scratch_entry_of(path), &file) == 0) add_entry_of(path);
}

static int64_t size_of(const struct stat *file) { return S_ISDIR(file->st_mode) ? -1 : file->st_size; }

void host_files_require(const char *path) {
  struct stat file;
  host_files_add(path);
  if (!is_host_file(path) || stat(path, &file) < 0 || !(S_ISREG(file.st_mode) || S_ISDIR(file.st_mode))) return;
  EACH(input, inputs) {
    if (strcmp(input->path, path) == 0) return;
  }
  if (inputs.count < NOTED_PATHS_MAX) *APPEND(inputs) = (struct input){duplicate(path), size_of(&file)};
}

static void clear(void) {
  strings_clear(&entries);
  EACH(input, inputs) free(input->path);
  CLEAR(inputs);
}

void host_files_write_notes(FILE *notes, bool (*is_written)(const char *path)) {
  struct stat file;
  EACH(entry, entries) {
    /* A job could neither rename nor delete its own file if that were a mount point. */
    if (is_written(*entry) && lstat(*entry, &file) == 0 && !S_ISDIR(file.st_mode)) continue;
    fputs("host-entry", notes);
    write_word(notes, *entry, strlen(*entry));
    fputc('\n', notes);
  }
  EACH(input, inputs) {
    fprintf(notes, "host-input %ld", input->size);
    write_word(notes, input->path, strlen(input->path));
    fputc('\n', notes);
  }
  clear();
}

void host_files_read_entry(char *word) {
  decode_word(word);
  add_entry_of(word);
}

bool host_files_read_input(char *words) {
  char *path;
  int64_t size = strtoll(words, &path, 10);
  if (*path++ != ' ') return false;
  decode_word(path);
  *APPEND(inputs) = (struct input){duplicate(path), size};
  return true;
}

const struct strings *host_files_visible(const struct options *options) {
  const char *paths[] = {options->criu, options->images, options->private_dir, options->directory, options->input_file, getenv("HOME")};
  for (size_t i = 0; i < LENGTH(paths); i++) {
    char *resolved = paths[i] ? realpath(paths[i], NULL) : NULL;
    add_entry_of(paths[i]);
    add_entry_of(resolved);
    free(resolved);
  }
  EACH(directory, options->portable_directories) add_entry_of(*directory);
  FILE *table = setmntent("/proc/self/mounts", "re");
  for (struct mntent *mount; table && (mount = getmntent(table));) add_entry_of(mount->mnt_dir);
  if (table) endmntent(table);
  return &entries;
}

const char *host_files_check(void) {
  const char *reason = NULL;
  struct stat file;
  EACH(input, inputs) {
    if (!reason && layout.kind == MIGRATED && (stat(input->path, &file) < 0 || size_of(&file) != input->size))
      reason = format("the job may need %s, which is missing or different on this node", input->path);
  }
  clear();
  return reason;
}
