/*
 * Preserves what the daemon's directory images leave out: timestamps, hard links, links that lead outside, named pipes,
 * sockets, extended attributes and special mode bits.
 *
 * A manifest lists every entry of a tree, children before their directory, one per line:
 *   KIND MODE ATIME-NS MTIME-NS PATH [TARGET]    f file, d directory, h hard link, l symbolic link, p pipe, s socket
 *   x 0 0 0 PATH NAME VALUE                      an extended attribute
 * The copy of the tree in the image is then reduced to readable files and directories.
 */
#define _GNU_SOURCE
#include "live.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <search.h>
#include <stdlib.h>
#include <string.h>
#include <sys/xattr.h>
#include <unistd.h>

enum { WORDS = 7, XATTR_BYTES_MAX = 64 << 10 };

struct link {
  dev_t device;
  ino_t inode;
  char path[];
};

struct tree_entry {
  char kind;
  mode_t mode;
  struct timespec times[2];
  const char *path, *target, *value;
  size_t value_size;
};

struct walk {
  struct manifest manifest;
  size_t root_size;
  char path[PATH_MAX];
};

static int compare_links(const void *one, const void *other) {
  const struct link *first = one, *second = other;
  if (first->device != second->device) return first->device < second->device ? -1 : 1;
  return (first->inode > second->inode) - (first->inode < second->inode);
}

/* Returns the name under which this file was listed before, or NULL. */
static const char *earlier_name(struct manifest *manifest, const struct stat *file, const char *name) {
  struct link *link = allocate(sizeof *link + strlen(name) + 1);
  link->device = file->st_dev;
  link->inode = file->st_ino;
  strcpy(link->path, name);
  struct link **known = tsearch(link, &manifest->links, compare_links);
  if (!known) abort();
  if (*known == link) return NULL;
  free(link);
  return (*known)->path;
}

static void write_extended_attributes(FILE *manifest, const char *path, const char *name) {
  static char names[XATTR_BYTES_MAX], value[XATTR_BYTES_MAX];
  ssize_t size = llistxattr(path, names, sizeof names);
  for (const char *attribute = names; size > 0 && attribute < names + size; attribute += strlen(attribute) + 1) {
    /* Security labels belong to the machine. */
    ssize_t value_size = starts_with(attribute, "security.") ? -1 : lgetxattr(path, attribute, value, sizeof value);
    if (value_size < 0) continue;
    fputs("x 0 0 0", manifest);
    write_word(manifest, name, strlen(name));
    write_word(manifest, attribute, strlen(attribute));
    write_word(manifest, value, (size_t)value_size);
    fputc('\n', manifest);
  }
}

bool manifest_add(struct manifest *manifest, const char *path, const char *name, const struct stat *file, const char *link_to) {
  static char target[PATH_MAX];
  mode_t mode = file->st_mode;
  const char *other = !S_ISDIR(mode) && file->st_nlink > 1 ? earlier_name(manifest, file, name) : NULL;
  char kind = other ? 'h' : S_ISDIR(mode) ? 'd' : S_ISLNK(mode) ? 'l' : S_ISFIFO(mode) ? 'p' : S_ISSOCK(mode) ? 's' : 'f';
  if (kind == 'l') {
    ssize_t size = link_to ? 0 : readlink(path, target, sizeof target - 1);
    if (size < 0) return false;
    target[size] = 0;
    other = link_to ? link_to : target;
  }
  if (kind == 'f' || kind == 'd') write_extended_attributes(manifest->file, path, name);
  fprintf(manifest->file, "%c %o %ld %ld", kind, mode & 07777, nanos(file->st_atim), nanos(file->st_mtim));
  write_word(manifest->file, name, strlen(name));
  if (other) write_word(manifest->file, other, strlen(other));
  fputc('\n', manifest->file);
  return true;
}

bool manifest_close(struct manifest *manifest) {
  tdestroy(manifest->links, free);
  return !(ferror(manifest->file) | fclose(manifest->file));
}

static bool list_entry(struct walk *walk);

static bool list_children(struct walk *walk) {
  size_t size = strlen(walk->path);
  DIR *directory = opendir(walk->path);
  bool is_listed = directory;
  for (struct dirent *child; is_listed && (child = readdir(directory));) {
    if (strcmp(child->d_name, ".") == 0 || strcmp(child->d_name, "..") == 0) continue;
    errno = ENAMETOOLONG;
    is_listed = snprintf(walk->path + size, sizeof walk->path - size, "/%s", child->d_name) < (int)(sizeof walk->path - size);
    if (is_listed && is_saved_with_parent(walk->path)) is_listed = list_entry(walk);
    if (is_listed) walk->path[size] = 0;
  }
  if (directory) closedir(directory);
  return is_listed;
}

static bool list_entry(struct walk *walk) {
  struct stat file;
  if (lstat(walk->path, &file) < 0 || (S_ISDIR(file.st_mode) && !list_children(walk))) return false;
  return manifest_add(&walk->manifest, walk->path, walk->path[walk->root_size] ? walk->path + walk->root_size + 1 : ".", &file, NULL);
}

const char *tree_write_manifest(const char *root, const char *manifest) {
  struct walk walk = {.manifest.file = fopen(manifest, "we"), .root_size = strlen(root)};
  if (!walk.manifest.file) return errno_message("cannot write the checkpoint", errno);
  snprintf(walk.path, sizeof walk.path, "%s", root);
  bool is_listed = is_private_path(root) ? list_entry(&walk) : list_children(&walk);
  const char *reason = is_listed ? NULL : format("cannot read %s: %s", walk.path, strerror(errno));
  if (!manifest_close(&walk.manifest) && !reason) reason = errno_message("cannot write the checkpoint", errno);
  return reason;
}

static struct timespec parse_time(const char *word) {
  long long time = atoll(word), rest = (time % NANOS_PER_SECOND + NANOS_PER_SECOND) % NANOS_PER_SECOND;
  return (struct timespec){time / NANOS_PER_SECOND - (time < 0 && rest), rest};
}

static bool parse_entry(char *line, struct tree_entry *entry) {
  char *words[WORDS] = {0}, *rest;
  size_t sizes[WORDS] = {0}, count = 0;
  for (char *word = strtok_r(line, " \n", &rest); word && count < WORDS; word = strtok_r(NULL, " \n", &rest)) {
    sizes[count] = decode_word(word);
    words[count++] = word;
  }
  if (count < 5 || count != (*words[0] == 'x' ? 7u : strchr("hl", *words[0]) ? 6u : 5u)) return false;
  *entry = (struct tree_entry){*words[0], (mode_t)strtol(words[1], NULL, 8), {parse_time(words[2]), parse_time(words[3])}, words[4], words[5], words[6], sizes[6]};
  return true;
}

/* Applies an action to each entry, and returns the path of the first for which it fails. A missing manifest is empty. */
static const char *each_entry(const char *root, const char *manifest, bool (*action)(const char *root, const char *path, const struct tree_entry *)) {
  char *line = NULL, *base = duplicate(root);
  size_t capacity = 0;
  const char *failed = NULL;
  FILE *file = fopen(manifest, "re");
  while (file && !failed && getline(&line, &capacity, file) > 0) {
    struct tree_entry entry;
    if (!parse_entry(line, &entry)) failed = "the list of files is damaged";
    else if (!action(base, format("%s/%s", base, entry.path), &entry)) failed = format("%s: %s", entry.path, strerror(errno));
  }
  if (file) fclose(file);
  free(line);
  free(base);
  return failed;
}

static bool reduce(const char *root, const char *path, const struct tree_entry *entry) {
  (void)root;
  mode_t needed = entry->kind == 'd' ? S_IRWXU : S_IRUSR;
  if (entry->kind == 'x') return true;
  if (entry->kind != 'f' && entry->kind != 'd') return unlink(path) == 0;
  return (entry->mode & needed) == needed || chmod(path, entry->mode | needed) == 0;
}

/* An entry that cannot be reduced makes the daemon refuse the image, with the entry's name. */
void tree_reduce(const char *root, const char *manifest) { each_entry(root, manifest, reduce); }

static bool rebuild(const char *root, const char *path, const struct tree_entry *entry) {
  if (entry->kind == 'x') return lsetxattr(path, entry->target, entry->value, entry->value_size, 0) == 0;
  if (entry->kind != 'f' && entry->kind != 'd') unlink(path);
  if (entry->kind == 'h') return link(format("%s/%s", root, entry->target), path) == 0;
  if (entry->kind == 'l' && symlink(entry->target, path) < 0) return false;
  if ((entry->kind == 'p' || entry->kind == 's') && mknod(path, entry->kind == 'p' ? S_IFIFO : S_IFSOCK, 0) < 0) return false;
  return (entry->kind == 'l' || chmod(path, entry->mode) == 0) && utimensat(AT_FDCWD, path, entry->times, AT_SYMLINK_NOFOLLOW) == 0;
}

static bool exists(const char *root, const char *path, const struct tree_entry *entry) {
  struct stat file;
  (void)root, (void)entry;
  return lstat(path, &file) == 0;
}

bool tree_exists(const char *root, const char *manifest) { return !each_entry(root, manifest, exists); }

const char *tree_rebuild(const char *root, const char *manifest) {
  const char *failed = each_entry(root, manifest, rebuild);
  return failed ? format("cannot restore the job's private files: %s", failed) : NULL;
}
