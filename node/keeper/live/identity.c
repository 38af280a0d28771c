/*
 * Decides whether a path leads to the same file as when an image was taken. An inode number does not tell: the roots of
 * file systems of one type share theirs, and machines that were installed from one disk image share many more.
 */
#define _GNU_SOURCE
#include "local_files.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* The roots of the common file systems have inode numbers up to 256. */
enum { ROOT_INODE_MAX = 256, BOOT_ID_BYTES = 40 };

static char *earlier_boot, *earlier_node;

static const char *boot_id(void) {
  static char id[BOOT_ID_BYTES];
  FILE *file = *id ? NULL : fopen("/proc/sys/kernel/random/boot_id", "re");
  if (file && fscanf(file, "%39s", id) != 1) *id = 0;
  if (file) fclose(file);
  return id;
}

const char *node_name(void) {
  static char host[HOST_NAME_MAX + 1];
  const char *node = getenv("MOSEY_HOST");
  if (!node && !*host) gethostname(host, sizeof host - 1);
  return node ? node : host;
}

void machine_write_note(FILE *notes) {
  fputs("machine", notes);
  write_word(notes, boot_id(), strlen(boot_id()));
  write_word(notes, node_name(), strlen(node_name()));
  fputc('\n', notes);
}

bool machine_read_note(char *words) {
  char *boot = strsep(&words, " ");
  if (!words) return false;
  decode_word(words);
  earlier_boot = duplicate(boot);
  earlier_node = duplicate(words);
  return true;
}

const char *earlier_node_name(void) { return earlier_node ? earlier_node : "its previous host"; }

bool is_same_boot(void) { return earlier_boot && strcmp(earlier_boot, boot_id()) == 0; }

static int64_t created_ns(const char *path) {
  struct statx file;
  if (statx(AT_FDCWD, path, AT_SYMLINK_NOFOLLOW, STATX_BTIME, &file) < 0 || !(file.stx_mask & STATX_BTIME)) return 0;
  return file.stx_btime.tv_sec * NANOS_PER_SECOND + file.stx_btime.tv_nsec;
}

struct identity identity_of(const char *path, const struct stat *file) {
  bool is_remote = mount_of(path)->is_remote;
  return (struct identity){file->st_ino, file->st_dev, is_remote ? 0 : created_ns(path), nanos(file->st_mtim), is_remote, true};
}

void identity_write_note(FILE *notes, const char *name, struct identity identity) {
  fprintf(notes, "%s %" PRIu64 " %" PRIu64 " %" PRId64 " %" PRId64 " %d\n", name, identity.inode, identity.device, identity.created_ns,
          identity.modified_ns, identity.is_remote);
}

bool identity_read_note(const char *words, struct identity *identity) {
  int is_remote = 0;
  identity->is_complete = sscanf(words, "%" SCNu64 " %" SCNu64 " %" SCNd64 " %" SCNd64 " %d", &identity->inode, &identity->device,
                                 &identity->created_ns, &identity->modified_ns, &is_remote) == 5;
  identity->is_remote = is_remote;
  return identity->is_complete;
}

bool is_same_file(struct identity saved, const char *path, const struct stat *file) {
  if (saved.inode != file->st_ino) return false;
  struct identity current = identity_of(path, file);
  if (saved.created_ns && current.created_ns && saved.created_ns != current.created_ns) return false;
  if (!saved.is_complete || (saved.is_remote && current.is_remote)) return true;
  /* One machine may be the other's file server. */
  if (saved.is_remote || current.is_remote) return !S_ISDIR(file->st_mode) || saved.inode > ROOT_INODE_MAX || saved.modified_ns == current.modified_ns;
  /* Device numbers can change at a reboot. */
  return is_same_boot() ? saved.device == current.device : saved.created_ns && strcmp(earlier_node_name(), node_name()) == 0;
}
