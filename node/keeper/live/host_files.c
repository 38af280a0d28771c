/*
 * Decides which entries of a host's scratch directories a job still sees once it has private ones: those that its
 * previous host had too, and those that contain a mount or one of Mosey's directories.
 */
#define _GNU_SOURCE
#include "local_files.h"

#include <mntent.h>
#include <stdlib.h>
#include <string.h>

struct sized_path {
  char *path;
  int64_t size; /* -1 for a directory */
};

static struct strings entries;
static LIST(struct sized_path) older_files, inputs;

static bool is_host_file(const char *path) { return scratch_entry_of(path) && !is_private_path(path); }

static void add_entry_of(const char *path) {
  const char *entry = path ? scratch_entry_of(path) : NULL;
  if (entry) strings_add(&entries, entry);
}

void host_files_add(const char *path) {
  if (is_host_file(path)) add_entry_of(path);
}

/* A job can neither delete nor replace a file that is a mount point, so an unrelated one must not take its name. */
void host_files_add_older(const char *entry, const struct stat *file) {
  if (file && S_ISREG(file->st_mode)) *APPEND(older_files) = (struct sized_path){duplicate(entry), file->st_size};
  else *APPEND(entries) = duplicate(entry);
}

static int64_t size_of(const struct stat *file) { return S_ISDIR(file->st_mode) ? -1 : file->st_size; }

void host_files_require(const char *path) {
  struct stat file;
  if (!is_private_path(path) && stat(path, &file) == 0 && (S_ISREG(file.st_mode) || S_ISDIR(file.st_mode)))
    *APPEND(inputs) = (struct sized_path){duplicate(path), size_of(&file)};
}

static void clear(void) {
  strings_clear(&entries);
  EACH(file, older_files) free(file->path);
  EACH(input, inputs) free(input->path);
  CLEAR(older_files);
  CLEAR(inputs);
}

void host_files_write_notes(FILE *notes) {
  EACH(entry, entries) write_note(notes, "host-entry", *entry);
  EACH(file, older_files) write_note(notes, format("host-file %ld", file->size), file->path);
  EACH(input, inputs) write_note(notes, format("host-input %ld", input->size), input->path);
  clear();
}

static bool exists_with_size(const struct sized_path *expected) {
  struct stat file;
  return stat(expected->path, &file) == 0 && size_of(&file) == expected->size;
}

bool host_files_read_note(const char *name, char *words) {
  if (strcmp(name, "host-entry") == 0) *APPEND(entries) = read_word(words);
  if (strcmp(name, "host-input") != 0 && strcmp(name, "host-file") != 0) return true;
  struct sized_path file = {.size = strtoll(words, &words, 10)};
  if (*words++ != ' ') return false;
  file.path = read_word(words);
  if (strcmp(name, "host-input") == 0) *APPEND(inputs) = file;
  else if (exists_with_size(&file)) *APPEND(entries) = file.path;
  else free(file.path);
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
  EACH(input, inputs) {
    /* A sandbox is documented to see each host's /tmp. */
    bool is_exempt = scratch_entry_of(input->path) && !is_covered(input->path) && !is_below(input->path, VAR_TMP_DIR);
    if (!reason && !is_exempt && !exists_with_size(input))
      reason = format("the job may need %s, which is missing or has another size on %s", input->path, node_name());
  }
  clear();
  return reason;
}
