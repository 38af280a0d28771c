/*
 * Finds the shared memory of a plain job in the host's /dev/shm. A segment migrates with the job if it is newer than the
 * job and the job maps it for writing. No checkpoint is taken while another program uses such a segment or an unlinked
 * one, because the job would continue with a copy.
 */
#define _GNU_SOURCE
#include "live.h"
#include "snapshot.h"

#include <dirent.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

struct saved_segment {
  char *path;
  ino_t inode;
};

static LIST(ino_t) older_inodes; /* A tmpfs has no creation times before Linux 5.18. */
static LIST(struct saved_segment) saved;

void segments_list_older(void) {
  CLEAR(older_inodes);
  DIR *entries = opendir(SHM_DIR);
  for (struct dirent *entry; entries && (entry = readdir(entries));) *APPEND(older_inodes) = entry->d_ino;
  if (entries) closedir(entries);
}

static bool is_older(ino_t inode) {
  EACH(older, older_inodes) {
    if (*older == inode) return true;
  }
  return false;
}

static bool belongs_to_job(const char *name, const struct stat *file, const struct snapshot *snapshot) {
  /* The processes of other users may be invisible to the daemon. */
  if (file->st_uid != getuid() || (file->st_mode & S_IWOTH)) return false;
  /* joblib maps the files of its directory only during a call. Other directories may also hold other jobs' files. */
  pid_t creator;
  if (S_ISDIR(file->st_mode)) return sscanf(name, "joblib_memmapping_folder_%d_", &creator) == 1 && is_in_job(creator);
  EACH(mapping, snapshot->mappings) {
    if (mapping->is_shared && mapping->may_write && mapping->device == file->st_dev && mapping->inode == file->st_ino) return true;
  }
  return false;
}

void segments_find(const struct snapshot *snapshot) {
  if (layout.kind != PLAIN) return;
  strings_clear(&adopted_entries);
  DIR *entries = opendir(SHM_DIR);
  for (struct dirent *entry; entries && (entry = readdir(entries));) {
    struct stat file;
    if (lstat(format(SHM_DIR "/%s", entry->d_name), &file) == 0 && belongs_to_job(entry->d_name, &file, snapshot) && !is_older(file.st_ino))
      strings_add(&adopted_entries, format(SHM_DIR "/%s", entry->d_name));
  }
  if (entries) closedir(entries);
}

/* Every program maps some system files read-only, which an upgrade then deletes. Copying those changes nothing. */
static bool would_be_separated(const struct mapping *mapping) {
  if (!mapping->is_shared || starts_with(mapping->path, "/dev/zero") || is_hidden_path(mapping->path)) return false;
  bool can_change = mapping->may_write || scratch_entry_of(mapping->path) || starts_with(mapping->path, "/memfd:");
  return can_change && (mapping->is_deleted || is_private_path(mapping->path));
}

const char *segments_obstacle(const struct snapshot *snapshot) {
  struct file_numbers files = {0};
  const char *path = NULL;
  EACH(mapping, snapshot->mappings) {
    if (layout.kind == PLAIN && would_be_separated(mapping)) *APPEND(files) = number_of(mapping);
  }
  pid_t user = find_outside_user(&files, &path);
  CLEAR(files);
  if (user < 0) return "timed out checking whether other programs use the job's shared memory";
  return user ? format("the job shares memory (%s) with process %d, which is outside the job", path, user) : NULL;
}

void segments_write_notes(FILE *notes) {
  struct stat file;
  EACH(path, adopted_entries) {
    fprintf(notes, "segment %lu", lstat(*path, &file) == 0 ? file.st_ino : 0);
    write_word(notes, *path, strlen(*path));
    fputc('\n', notes);
  }
}

void segments_record(void) {
  if (layout.kind == PLAIN) leftovers_set_segments(&adopted_entries);
}

bool segments_read_note(char *words) {
  char *path;
  ino_t inode = strtoul(words, &path, 10);
  if (*path++ != ' ') return false;
  decode_word(path);
  *APPEND(saved) = (struct saved_segment){duplicate(path), inode};
  strings_add(&adopted_entries, path);
  return starts_with(path, SHM_DIR "/");
}

const char *segments_prepare(void) {
  struct stat file;
  EACH(segment, saved) {
    if (lstat(segment->path, &file) == 0 && file.st_ino != segment->inode)
      return format("cannot restore the job's shared memory, because another file now has the name %s", segment->path);
    if (is_file_in_use(segment->path)) return format("cannot restore the job's shared memory, because another program now uses %s", segment->path);
  }
  EACH(segment, saved) remove_tree(segment->path);
  segments_list_older();
  return NULL;
}
