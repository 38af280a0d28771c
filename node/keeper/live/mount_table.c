/* Reads the mounts of the job's namespace. */
#define _GNU_SOURCE
#include "local_files.h"

#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>

/* FileSystemKindTest compares this with the types that may stall, which also include "fuse.*". */
static const char *const NETWORK_TYPES[] = {
    "9p", "acfs", "afs", "autofs", "beegfs", "ceph", "cifs", "coda", "davfs", "fuse", "gfs2", "glusterfs", "gpfs", "lustre",
    "ncp", "ncpfs", "nfs", "nfs3", "nfs4", "ocfs2", "orangefs", "prl_fs", "pvfs2", "smb", "smb2", "smb3", "smbfs", "sshfs",
    "vboxsf", "virtiofs"};

static LIST(struct mount_entry) mounts;
static struct mount_entry root;

static bool is_network_type(const char *type) {
  for (size_t i = 0; i < LENGTH(NETWORK_TYPES); i++)
    if (strcmp(type, NETWORK_TYPES[i]) == 0) return true;
  return starts_with(type, "fuse.");
}

/* The kernel writes spaces and backslashes as a backslash and three octal digits. */
static char *unescape(char *path) {
  char *to = path;
  for (const char *from = path; *from; from++) {
    bool is_escaped = *from == '\\' && strspn(from + 1, "01234567") >= 3;
    *to++ = is_escaped ? (char)((from[1] - '0') << 6 | (from[2] - '0') << 3 | (from[3] - '0')) : *from;
    if (is_escaped) from += 3;
  }
  *to = 0;
  return path;
}

static void add_mount(char *line) {
  struct mount_entry mount = {0};
  unsigned major, minor;
  int offset = 0;
  char *type = strstr(line, " - ");
  if (!type || sscanf(line, "%d %d %u:%u %*s %n", &mount.id, &mount.parent, &major, &minor, &offset) < 4) return;
  type += strlen(" - ");
  type[strcspn(type, " ")] = 0;
  char *options = line + offset, *path = strsep(&options, " ");
  mount.device = makedev(major, minor);
  mount.path = duplicate(unescape(path));
  mount.is_remote = is_network_type(type);
  mount.is_read_only = options && starts_with(options, "ro");
  mount.is_btrfs = strcmp(type, "btrfs") == 0;
  mount.counts_writes = mount.is_btrfs || strcmp(type, "ext4") == 0 || strcmp(type, "xfs") == 0;
  *APPEND(mounts) = mount;
}

static bool is_listed(int id) {
  EACH(mount, mounts) {
    if (mount->id == id) return true;
  }
  return false;
}

void mount_table_read(void) {
  char *line = NULL;
  size_t capacity = 0;
  EACH(mount, mounts) free(mount->path);
  CLEAR(mounts);
  FILE *table = fopen("/proc/self/mountinfo", "re");
  while (table && getline(&line, &capacity, table) > 0) add_mount(line);
  if (table) fclose(table);
  free(line);
  /* The table omits the mount below the root directory, and in a chroot also the one that contains it. */
  root = (struct mount_entry){.path = (char *)"/"};
  EACH(mount, mounts) {
    if (mount->parent == mount->id || !is_listed(mount->parent)) mount->parent = root.id = -1;
  }
}

/* Follows the mounts as a lookup would, because the table also lists those that others cover. */
const struct mount_entry *mount_of(const char *path) {
  for (const struct mount_entry *current = &root;;) {
    const struct mount_entry *next = NULL;
    EACH(mount, mounts) {
      if (mount->parent == current->id && is_below(path, mount->path) && (!next || strlen(mount->path) < strlen(next->path))) next = mount;
    }
    if (!next) return current;
    current = next;
  }
}

bool has_mounts_below(const char *directory) {
  int id = mount_of(directory)->id;
  EACH(mount, mounts) {
    if (mount->parent == id && is_below(mount->path, directory)) return true;
  }
  return false;
}
