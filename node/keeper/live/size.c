/* Estimates the size of a full image while the job runs, so that a job is not stopped for an image that cannot be stored. */
#define _GNU_SOURCE
#include "live.h"

#include <dirent.h>
#include <stdlib.h>
#include <string.h>

const char TOO_LARGE[] = "the checkpoint is too large";

static int64_t private_kib, shared_kib;

/* CRIU saves each process's private pages, even those that a fork has shared, and shared memory once. */
static int add_process(pid_t pid) {
  int64_t shared = (int64_t)status_number(pid, "RssShmem", 10);
  private_kib += (int64_t)(status_number(pid, "RssAnon", 10) + status_number(pid, "VmSwap", 10));
  if (shared > shared_kib) shared_kib = shared;
  return 0;
}

static int64_t tree_bytes(const char *directory) {
  int64_t bytes = 0;
  DIR *entries = opendir(directory);
  for (struct dirent *entry; entries && (entry = readdir(entries));) {
    struct stat file;
    if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0) continue;
    char *path = duplicate(format("%s/%s", directory, entry->d_name));
    if (is_saved_with_parent(path) && lstat(path, &file) == 0)
      bytes += S_ISDIR(file.st_mode) ? tree_bytes(path) : S_ISREG(file.st_mode) ? file.st_blocks * S_BLKSIZE / (int64_t)(file.st_nlink ? file.st_nlink : 1) : 0;
    free(path);
  }
  if (entries) closedir(entries);
  return bytes;
}

struct image_size size_estimate(const struct options *options) {
  private_kib = shared_kib = 0;
  each_process(add_process);
  int64_t files = tree_bytes(layout.root) + (options->private_dir ? tree_bytes(layout.private_dir) : 0);
  /* Listing a directory of the host's would count as a use by the job. */
  for (size_t i = 0; i < SCRATCH_DIRECTORY_COUNT; i++)
    if (is_covered(SCRATCH_DIRECTORIES[i])) files += tree_bytes(SCRATCH_DIRECTORIES[i]);
  if (layout.kind == PLAIN) files += tree_bytes(layout.task_dir);
  /* Shared memory is usually among the files. */
  return (struct image_size){private_kib << 10, files > shared_kib << 10 ? files : shared_kib << 10};
}

static int64_t proportional_kib;

static int add_proportional_size(pid_t pid) {
  static const char *const fields[] = {"\nPss_Anon:", "\nPss_Shmem:", "\nSwapPss:"};
  char text[2048];
  read_proc_file(pid, "smaps_rollup", text, sizeof text);
  for (size_t i = 0; i < LENGTH(fields); i++) {
    const char *line = strstr(text, fields[i]);
    if (line) proportional_kib += strtoll(line + strlen(fields[i]), NULL, 10);
  }
  return 0;
}

int64_t size_in_memory(void) {
  proportional_kib = 0;
  each_process(add_proportional_size);
  return proportional_kib << 10;
}
