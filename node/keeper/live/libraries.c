/*
 * Puts the system's programs and libraries that a job uses into its image, for a machine that has other builds of them.
 *
 * The running job is not touched. At a restore, each file that differs is copied into the job's /dev/shm, where all of
 * its processes share it and from where it migrates with every later image.
 */
#define _GNU_SOURCE
#include "live.h"
#include "snapshot.h"

#include <elf.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sendfile.h>
#include <unistd.h>

/* Larger files that are not programs, such as the modules of a JDK, must be the same on both machines. */
enum { DATA_BYTES_MAX = 16 << 20 };
enum { IN_THIS_IMAGE = -1 };

struct library {
  char *path;
  char *name;          /* in the image */
  int64_t base_offset; /* the offset in the base image, or IN_THIS_IMAGE */
  int64_t size, modified_ns;
  unsigned mode;
  bool is_redirected;
};

static LIST(struct library) libraries;

bool is_system_path(const char *path) {
  return starts_with(path, "/usr/") || starts_with(path, "/lib") || starts_with(path, "/bin/") || strcmp(path, "/etc/ld.so.cache") == 0;
}

static struct library *library_at(const char *path) {
  for (size_t i = libraries.count; i-- > 0;)
    if (strcmp(libraries.items[i].path, path) == 0) return &libraries.items[i];
  return NULL;
}

void libraries_clear(void) {
  EACH(library, libraries) free(library->path), free(library->name);
  CLEAR(libraries);
}

/* ---- at a checkpoint ---- */

static bool is_program(const char *path) {
  char magic[SELFMAG];
  int fd = open(path, O_RDONLY | O_CLOEXEC);
  bool is_elf = fd >= 0 && read(fd, magic, SELFMAG) == SELFMAG && memcmp(magic, ELFMAG, SELFMAG) == 0;
  if (fd >= 0) close(fd);
  return is_elf;
}

static void add(const char *path) {
  struct stat file;
  if (!is_system_path(path) || library_at(path) || stat(path, &file) < 0 || !S_ISREG(file.st_mode)) return;
  if (file.st_size > DATA_BYTES_MAX && !is_program(path)) return;
  /* The name depends only on the file, so that a later image can find it in this one. */
  uint64_t hash = 0;
  for (const char *cursor = path; *cursor; cursor++) hash = (hash ^ (unsigned char)*cursor) * 0x100000001b3u;
  char *name = duplicate(format("libraries/%" PRIx64 "-%lx-%" PRIx64, hash, file.st_size, nanos(file.st_mtim)));
  *APPEND(libraries) = (struct library){duplicate(path), name, IN_THIS_IMAGE, file.st_size, nanos(file.st_mtim), file.st_mode & 07777, false};
}

/* A file that the job can modify counts as data, even in a system directory. */
static bool is_written(const char *path, const struct snapshot *snapshot) {
  EACH(descriptor, snapshot->descriptors) {
    if ((descriptor->flags & O_ACCMODE) != O_RDONLY && strcmp(descriptor->path, path) == 0) return true;
  }
  EACH(mapping, snapshot->mappings) {
    if (mapping->is_shared && mapping->may_write && strcmp(mapping->path, path) == 0) return true;
  }
  return false;
}

bool libraries_write(FILE *notes, const char *image, const struct snapshot *snapshot, const char *base_image) {
  EACH(mapping, snapshot->mappings) {
    if (!mapping->is_deleted) add(mapping->path);
  }
  EACH(descriptor, snapshot->descriptors) {
    if (!descriptor->is_deleted) add(descriptor->path);
  }
  bool is_written_out = mkdir(format("%s/libraries", image), 0700) == 0;
  EACH(library, libraries) {
    if (is_written(library->path, snapshot)) continue;
    if (base_image) library->base_offset = base_image_offset(library->name);
    if (library->base_offset == IN_THIS_IMAGE) is_written_out &= copy_file(library->path, format("%s/%s", image, library->name));
    fprintf(notes, "library %" PRId64 " %" PRId64 " %" PRId64 " %o %s", library->base_offset, library->size, library->modified_ns, library->mode,
            library->name);
    write_word(notes, library->path, strlen(library->path));
    fputc('\n', notes);
  }
  libraries_clear();
  return is_written_out;
}

/* ---- before a restore ---- */

bool libraries_read_note(char *words) {
  struct library library = {0};
  char name[96];
  int path_offset = 0;
  if (sscanf(words, "%" SCNd64 " %" SCNd64 " %" SCNd64 " %o %95s %n", &library.base_offset, &library.size, &library.modified_ns, &library.mode, name,
             &path_offset) < 5)
    return false;
  decode_word(words + path_offset);
  library.path = duplicate(words + path_offset);
  library.name = duplicate(name);
  *APPEND(libraries) = library;
  return true;
}

/* Versions 1 and 2 of the image carry only the programs as files. Their libraries are part of the memory. */
bool libraries_read_legacy_note(const char *words, const char *image) {
  int number, path_offset = 0;
  struct stat copy;
  if (sscanf(words, "%d %n", &number, &path_offset) < 1 || stat(format("%s/programs/%d", image, number), &copy) < 0) return false;
  char *name = duplicate(format("programs/%d", number));
  *APPEND(libraries) = (struct library){duplicate(words + path_offset), name, IN_THIS_IMAGE, copy.st_size, 0, copy.st_mode & 07777, false};
  return true;
}

static bool is_installed(const struct library *library, int source, off_t offset) {
  static char saved[1 << 16], installed[sizeof saved];
  struct stat file;
  int fd = open(library->path, O_RDONLY | O_CLOEXEC);
  bool is_same = fd >= 0 && fstat(fd, &file) == 0 && file.st_size == library->size && (file.st_mode & 07777) == library->mode;
  bool must_compare = is_same && nanos(file.st_mtim) != library->modified_ns;
  for (ssize_t got; must_compare && is_same && (got = read(fd, installed, sizeof installed)) != 0; offset += got)
    is_same = got > 0 && pread(source, saved, (size_t)got, offset) == got && memcmp(saved, installed, (size_t)got) == 0;
  if (fd >= 0) close(fd);
  return is_same;
}

static bool redirect(struct library *library, int source, off_t offset) {
  char copy[PATH_MAX];
  snprintf(copy, sizeof copy, "%s/library-XXXXXX", layout.replacements);
  mkdir(layout.replacements, 0700);
  int file = mkostemp(copy, O_CLOEXEC);
  if (file < 0) return false;
  off_t end = offset + library->size;
  while (offset < end && sendfile(file, source, &offset, (size_t)(end - offset)) > 0) continue;
  library->is_redirected = offset == end && fchmod(file, library->mode) == 0;
  close(file);
  criu_redirect(library->path, copy);
  return library->is_redirected;
}

/* The job would fail when it loads more of that software. Only a library's name may differ, since it has a version. */
static bool is_software_missing(const struct library *library) {
  const char *name = strrchr(library->path, '/');
  bool is_executable = (library->mode & 0111) && !strstr(name, ".so");
  return access(is_executable ? library->path : format("%.*s/", (int)(name - library->path), library->path), F_OK) < 0;
}

const char *libraries_restore(const char *image) {
  EACH(library, libraries) {
    if (is_software_missing(library)) return format("the job uses %s, which is not installed on this node", library->path);
    bool is_in_this_image = library->base_offset == IN_THIS_IMAGE;
    int source = is_in_this_image ? open(format("%s/%s", image, library->name), O_RDONLY | O_CLOEXEC) : dup(base_image_descriptor());
    off_t offset = is_in_this_image ? 0 : library->base_offset;
    bool is_available = source >= 0 && (is_installed(library, source, offset) || redirect(library, source, offset));
    if (source >= 0) close(source);
    if (!is_available) return format("%s differs on this node, and the copy in the checkpoint cannot be installed", library->path);
  }
  return NULL;
}

bool libraries_is_redirected(const char *path) {
  const struct library *library = library_at(path);
  return library && library->is_redirected;
}
