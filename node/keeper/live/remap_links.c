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

void remap_links_find(const struct snapshot *snapshot) {
  EACH(descriptor, snapshot->descriptors) {
    if (!descriptor->is_deleted || *descriptor->path != '/' || descriptor->file.st_nlink == 0) continue;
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
