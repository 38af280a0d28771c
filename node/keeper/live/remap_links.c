/*
 * If an open file has lost its name but has another, CRIU adds a hard link next to the lost name, and removes it only
 * at a restore. A job that continues on this node would leave that link among the user's files.
 */
#define _GNU_SOURCE
#include "live.h"
#include "snapshot.h"

#include <dirent.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

struct link {
  char *path;
  ino_t inode;
};

static LIST(struct link) links;

/* NFS gives an open file such a name instead of deleting it. */
static bool has_nfs_name(const struct descriptor *descriptor) { return *descriptor->path == '/' && starts_with(strrchr(descriptor->path, '/'), "/.nfs"); }

static bool needs_link(const struct descriptor *descriptor) {
  return has_nfs_name(descriptor) || (descriptor->is_deleted && *descriptor->path == '/' && descriptor->file.st_nlink > 0);
}

/* Before Linux 6.10, only root may link a file through its descriptor. */
const char *remap_links_obstacle(const struct snapshot *snapshot) {
  EACH(descriptor, snapshot->descriptors) {
    if (has_nfs_name(descriptor)) return format("the job has a deleted file open on NFS (%s); create temporary files in $MOSEY_TMPDIR", descriptor->path);
    if (needs_link(descriptor)) return format("the job has %s open, which was deleted but has another name", descriptor->path);
  }
  return "the job uses a deleted file that has another name";
}

void remap_links_find(const struct snapshot *snapshot) {
  EACH(descriptor, snapshot->descriptors) {
    if (!needs_link(descriptor)) continue;
    int parent_size = (int)(strrchr(descriptor->path, '/') - descriptor->path);
    DIR *parent = opendir(format("%.*s/", parent_size, descriptor->path));
    for (struct dirent *entry; parent && (entry = readdir(parent));) {
      if (starts_with(entry->d_name, "link_remap."))
        *APPEND(links) = (struct link){duplicate(format("%.*s/%s", parent_size, descriptor->path, entry->d_name)), descriptor->file.st_ino};
    }
    if (parent) closedir(parent);
  }
}

void remap_links_remove(void) {
  struct stat file;
  EACH(added, links) {
    if (lstat(added->path, &file) == 0 && file.st_ino == added->inode) unlink(added->path);
    free(added->path);
  }
  CLEAR(links);
}
