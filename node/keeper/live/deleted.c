/*
 * Gives a name to mapped files that have lost theirs. Without privileges, CRIU can open a mapped file only by its path.
 *
 * Named semaphores, Python's shared memory, and libraries that an update has replaced are all mappings of deleted
 * files. All processes that use one such file are switched to one replacement, so that they keep sharing it.
 */
#define _GNU_SOURCE
#include "live.h"
#include "remote.h"
#include "snapshot.h"

#include <dirent.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

enum { CHUNK_BYTES = 256 * PAGE };

struct replacement {
  dev_t device;
  ino_t inode;
  char *path;
  bool is_copy;     /* otherwise it is another name of the same file */
  bool is_complete; /* copied through a descriptor, not pieced together from mappings */
};

static LIST(struct replacement) replacements;

/* Every JVM maps a statistics file in /tmp, which other machines do not have. Only monitoring tools read it. */
static bool is_jvm_statistics(const struct mapping *mapping) { return mapping->is_shared && starts_with(mapping->path, "/tmp/hsperfdata_"); }

static bool needs_replacement(const struct mapping *mapping) {
  if (!mapping->is_deleted) return is_jvm_statistics(mapping);
  if (!mapping->is_shared) return *mapping->path == '/';
  return *mapping->path == '/' && !starts_with(mapping->path, "/memfd:") && !starts_with(mapping->path, "/dev/zero") &&
         !starts_with(mapping->path, "/SYSV") && !starts_with(mapping->path, "/anon_hugepage") && !starts_with(mapping->path, "/[aio]");
}

/* A private mapping that differs from its file becomes anonymous memory. */
static bool becomes_anonymous(const struct mapping *mapping) {
  return !mapping->is_shared && (mapping->has_private_pages || starts_with(mapping->path, "/memfd:") || starts_with(mapping->path, "/dev/zero"));
}

static struct replacement *replacement_of(dev_t device, ino_t inode) {
  EACH(replacement, replacements) {
    if (replacement->device == device && replacement->inode == inode) return replacement;
  }
  return NULL;
}

static bool is_file_of(const char *path, const struct mapping *mapping) {
  struct stat file;
  return lstat(path, &file) == 0 && file.st_dev == mapping->device && file.st_ino == mapping->inode;
}

/* sem_open maps a temporary file, links it under the semaphore's name, and deletes the temporary name. */
static char *other_name(const struct mapping *mapping, const struct snapshot *snapshot) {
  EACH(other, snapshot->mappings) {
    if (!other->is_deleted && other->inode == mapping->inode && is_file_of(other->path, mapping)) return duplicate(other->path);
  }
  EACH(other, snapshot->descriptors) {
    if (!other->is_deleted && other->file.st_ino == mapping->inode && is_file_of(other->path, mapping)) return duplicate(other->path);
  }
  char *found = NULL;
  int parent_size = (int)(strrchr(mapping->path, '/') - mapping->path);
  DIR *parent = opendir(format("%.*s/", parent_size, mapping->path));
  for (struct dirent *entry; parent && !found && (entry = readdir(parent));) {
    const char *path = entry->d_ino == mapping->inode ? format("%.*s/%s", parent_size, mapping->path, entry->d_name) : NULL;
    if (path && is_file_of(path, mapping)) found = duplicate(path);
  }
  if (parent) closedir(parent);
  return found;
}

static bool add_replacement(const struct mapping *mapping, const struct snapshot *snapshot) {
  struct replacement replacement = {.device = mapping->device, .inode = mapping->inode};
  replacement.path = is_jvm_statistics(mapping) ? NULL : other_name(mapping, snapshot);
  if (!replacement.path) {
    mkdir(layout.replacements, 0700);
    replacement.path = duplicate(format("%s/deleted-XXXXXX", layout.replacements));
    replacement.is_copy = true;
    int file = mkostemp(replacement.path, O_CLOEXEC);
    if (file < 0) {
      free(replacement.path);
      return false;
    }
    close(file);
    EACH(descriptor, snapshot->descriptors) {
      if (!replacement.is_complete && descriptor->file.st_dev == mapping->device && descriptor->file.st_ino == mapping->inode)
        replacement.is_complete = copy_file(descriptor_link(descriptor), replacement.path);
    }
  }
  *APPEND(replacements) = replacement;
  return true;
}

/* Copies a mapping's pages to a file. The pages beyond the end of the mapped file are unreadable and are left out. */
static bool copy_pages(const struct mapping *mapping, int file, off_t offset) {
  static char chunk[CHUNK_BYTES];
  int memory = open(format("/proc/%d/mem", mapping->pid), O_RDONLY | O_CLOEXEC);
  bool is_copied = memory >= 0 && file >= 0;
  for (uint64_t position = 0, size = mapping->to - mapping->from; is_copied && position < size;) {
    ssize_t received = pread(memory, chunk, size - position < sizeof chunk ? size - position : sizeof chunk, (off_t)(mapping->from + position));
    if (received <= 0) break;
    is_copied = pwrite(file, chunk, (size_t)received, offset + (off_t)position) == received;
    position += (uint64_t)received;
  }
  if (memory >= 0) close(memory);
  return is_copied;
}

static bool is_copied_already(const struct mapping *mapping, const struct snapshot *snapshot) {
  for (const struct mapping *earlier = snapshot->mappings.items; earlier < mapping; earlier++)
    if (earlier->inode == mapping->inode && earlier->device == mapping->device && earlier->offset == mapping->offset &&
        earlier->to - earlier->from == mapping->to - mapping->from && !becomes_anonymous(earlier))
      return true;
  return false;
}

static bool prepare(const struct mapping *mapping, const struct snapshot *snapshot) {
  if (becomes_anonymous(mapping)) return true;
  if (!replacement_of(mapping->device, mapping->inode) && !add_replacement(mapping, snapshot)) return false;
  const struct replacement *replacement = replacement_of(mapping->device, mapping->inode);
  if (!replacement->is_copy || replacement->is_complete || is_copied_already(mapping, snapshot)) return true;
  int file = open(replacement->path, O_WRONLY | O_CLOEXEC);
  bool is_copied = copy_pages(mapping, file, (off_t)mapping->offset);
  if (file >= 0) close(file);
  return is_copied;
}

static bool make_anonymous(struct remote *remote, const struct mapping *mapping) {
  size_t size = mapping->to - mapping->from;
  long from = (long)mapping->from;
  int memory = open(format("/proc/%d/mem", mapping->pid), O_RDWR | O_CLOEXEC);
  if (memory < 0) return false;
  char *copy = allocate(size);
  size_t copied = 0;
  for (ssize_t received; copied < size && (received = pread(memory, copy + copied, size - copied, from + (off_t)copied)) > 0;)
    copied += (size_t)received;
  bool is_done = REMOTE_CALL(remote, SYS_mmap, from, (long)size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED, -1) == from;
  for (size_t position = 0; is_done && position < copied; position += CHUNK_BYTES)
    is_done = write_memory(mapping->pid, mapping->from + position, copy + position,
                           copied - position < CHUNK_BYTES ? copied - position : CHUNK_BYTES);
  is_done = is_done && REMOTE_CALL(remote, SYS_mprotect, from, (long)size, mapping->protection) == 0;
  close(memory);
  free(copy);
  return is_done;
}

static bool switch_mapping(const struct mapping *mapping) {
  struct remote remote;
  if (!remote_begin(&remote, mapping->pid)) return false;
  bool is_switched;
  if (becomes_anonymous(mapping)) {
    is_switched = make_anonymous(&remote, mapping);
  } else {
    int access = mapping->is_shared && mapping->may_write ? O_RDWR : O_RDONLY;
    long fd = remote_open(&remote, replacement_of(mapping->device, mapping->inode)->path, access | O_CLOEXEC), from = (long)mapping->from;
    is_switched = fd >= 0 && REMOTE_CALL(&remote, SYS_mmap, from, (long)mapping->to - from, mapping->protection,
                                         MAP_FIXED | (mapping->is_shared ? MAP_SHARED : MAP_PRIVATE), fd, (long)mapping->offset) == from;
    if (fd >= 0) REMOTE_CALL(&remote, SYS_close, fd);
  }
  is_switched = is_switched && mapping_repeat_attributes(&remote, mapping);
  remote_end(&remote);
  return is_switched;
}

/* A program may map its descriptor again later, or pass it to a new child, so the descriptor must follow the mappings. */
static bool switch_descriptor(const struct descriptor *descriptor, const char *path) {
  struct remote remote;
  if (!remote_begin(&remote, descriptor->pid)) return false;
  long fd = remote_open(&remote, path, descriptor->flags & (O_ACCMODE | O_APPEND | O_NONBLOCK));
  bool is_switched = fd >= 0 && REMOTE_CALL(&remote, SYS_lseek, fd, descriptor->position, SEEK_SET) == descriptor->position &&
                     REMOTE_CALL(&remote, SYS_dup3, fd, descriptor->fd, descriptor->flags & O_CLOEXEC) == descriptor->fd;
  if (fd >= 0) REMOTE_CALL(&remote, SYS_close, fd);
  remote_end(&remote);
  return is_switched;
}

const char *deleted_files_obstacle(const struct snapshot *snapshot) {
  EACH(mapping, snapshot->mappings) {
    if (!needs_replacement(mapping) || !mapping->is_shared || !mapping->is_deleted) continue;
    EACH(descriptor, snapshot->descriptors) {
      if (descriptor->has_descriptors_in_flight) return "the job is passing shared memory between its processes";
      if (descriptor->holds_lock && descriptor->file.st_dev == mapping->device && descriptor->file.st_ino == mapping->inode)
        return format("the job holds a lock on the deleted file %s", mapping->path);
    }
  }
  return NULL;
}

static const char *replace_all(const struct snapshot *snapshot) {
  /* All copies are made first, so that a full /dev/shm leaves the processes as they were. */
  EACH(mapping, snapshot->mappings) {
    if (needs_replacement(mapping) && !prepare(mapping, snapshot)) return format("cannot copy the deleted file %s, which the job still uses", mapping->path);
  }
  EACH(mapping, snapshot->mappings) {
    if (needs_replacement(mapping) && !switch_mapping(mapping)) return format("cannot switch the job from the deleted file %s to its replacement", mapping->path);
  }
  EACH(descriptor, snapshot->descriptors) {
    const struct replacement *replacement = replacement_of(descriptor->file.st_dev, descriptor->file.st_ino);
    if (replacement && replacement->is_copy && !switch_descriptor(descriptor, replacement->path))
      return format("cannot switch the job from the deleted file %s to its replacement", descriptor->path);
  }
  return NULL;
}

static bool is_used(const char *path, const struct snapshot *snapshot) {
  EACH(mapping, snapshot->mappings) {
    if (strcmp(mapping->path, path) == 0) return true;
  }
  EACH(descriptor, snapshot->descriptors) {
    if (strcmp(descriptor->path, path) == 0) return true;
  }
  return false;
}

/* A program that keeps creating shared memory would otherwise leave one copy behind at every checkpoint. */
static void remove_unused_replacements(const struct snapshot *snapshot) {
  DIR *directory = opendir(layout.replacements);
  for (struct dirent *entry; directory && (entry = readdir(directory));)
    if (starts_with(entry->d_name, "deleted-") && !is_used(format("%s/%s", layout.replacements, entry->d_name), snapshot))
      unlinkat(dirfd(directory), entry->d_name, 0);
  if (directory) closedir(directory);
}

const char *deleted_files_replace(struct snapshot *snapshot) {
  remove_unused_replacements(snapshot);
  bool is_needed = false;
  EACH(mapping, snapshot->mappings) is_needed |= needs_replacement(mapping);
  if (!is_needed) return NULL;
  const char *reason = replace_all(snapshot);
  EACH(replacement, replacements) free(replacement->path);
  CLEAR(replacements);
  if (!reason) snapshot_take(snapshot);
  return reason;
}

/* CRIU restores a deleted file by creating it again, in the nearest directory that still exists. */
static bool can_recreate(const char *path) {
  if (*path != '/' || starts_with(path, "/memfd:") || is_kernel_path(path)) return true;
  char copy[PATH_MAX];
  snprintf(copy, sizeof copy, "%s", path);
  char *directory = dirname(copy);
  while (directory[1] && access(directory, F_OK) < 0) directory = dirname(directory);
  return access(directory, W_OK) == 0;
}

static const char *deleted_program(pid_t pid) {
  static char path[PATH_MAX];
  ssize_t size = readlink(format("/proc/%d/exe", pid), path, sizeof path - 1);
  path[size > 0 ? size : 0] = 0;
  return strip_deleted(path) ? path : NULL;
}

const char *deleted_files_check_restorable(const struct snapshot *snapshot) {
  const char *lost = NULL;
  EACH(mapping, snapshot->mappings) {
    if (lost || (mapping != snapshot->mappings.items && mapping[-1].pid == mapping->pid)) continue;
    const char *program = deleted_program(mapping->pid);
    if (program && !can_recreate(program)) lost = program;
  }
  EACH(descriptor, snapshot->descriptors) {
    if (!lost && descriptor->is_deleted && !can_recreate(descriptor->path)) lost = descriptor->path;
  }
  return lost ? format("the job uses %s, which has been replaced or deleted and could not be restored", lost) : NULL;
}
