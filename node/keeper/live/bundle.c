/*
 * Stores copies of a host's scratch files in an image. Other programs may be changing them, and their names need not be
 * UTF-8, so they are not stored as a directory. The file NAME.manifest has their metadata (tree.c). The file
 * NAME has, for each file, its header and path, and then its extents with their data. An extent of size 0 is the
 * last one, and gives the size of the file.
 */
#define _GNU_SOURCE
#include "local_files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { CHUNK_BYTES = 16 * PAGE };

enum content { DATA, DIRECTORY, NONE };

struct header {
  uint32_t content, path_size;
};

struct data_extent {
  int64_t offset, size;
};

static char chunk[CHUNK_BYTES];

static int open_original(const char *path) { return open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC); }

/* Returns the next data at or after the offset, which is empty if there is none. */
static struct data_extent next_data(int fd, int64_t offset, int64_t file_size) {
  int64_t start = lseek(fd, offset, SEEK_DATA), end = start < 0 ? file_size : lseek(fd, start, SEEK_HOLE);
  if (start < 0) start = errno == ENXIO ? file_size : offset;
  if (end < 0 || end > file_size) end = file_size;
  return start < end ? (struct data_extent){start, end - start} : (struct data_extent){file_size, 0};
}

int64_t data_bytes(const char *path, const struct stat *file) {
  if (!S_ISREG(file->st_mode)) return 0;
  int fd = file->st_size > CHUNK_BYTES ? open_original(path) : -1;
  if (fd < 0) return file->st_size;
  int64_t bytes = 0;
  for (struct data_extent data = {0}; (data = next_data(fd, data.offset + data.size, file->st_size)).size;) bytes += data.size;
  close(fd);
  return bytes;
}

static bool write_data(FILE *out, int fd, int64_t file_size) {
  for (struct data_extent data = {0}; (data = next_data(fd, data.offset + data.size, file_size)).size;) {
    data.size = pread(fd, chunk, data.size < CHUNK_BYTES ? (size_t)data.size : CHUNK_BYTES, data.offset);
    if (data.size < 0) return false;
    if (data.size == 0) break;
    fwrite(&data, sizeof data, 1, out);
    fwrite(chunk, (size_t)data.size, 1, out);
  }
  return fwrite(&(struct data_extent){file_size, 0}, sizeof(struct data_extent), 1, out) == 1;
}

static const char *write_file(FILE *out, struct manifest *manifest, const struct bundled_file *original) {
  struct stat file = original->file;
  if (original->link_to) file.st_mode = S_IFLNK, file.st_nlink = 1;
  int fd = S_ISREG(file.st_mode) ? open_original(original->path) : -1;
  struct header header = {fd >= 0 ? DATA : S_ISDIR(file.st_mode) ? DIRECTORY : NONE, (uint32_t)strlen(original->path)};
  bool is_read = (fd >= 0 || !S_ISREG(file.st_mode)) && manifest_add(manifest, original->path, original->path + 1, &file, original->link_to);
  if (!is_read && errno == ENOENT) return NULL;
  fwrite(&header, sizeof header, 1, out);
  fputs(original->path, out);
  if (is_read && fd >= 0) is_read = write_data(out, fd, file.st_size);
  const char *reason = is_read ? NULL : format("cannot copy %s, which the job may need: %s", original->path, strerror(errno));
  if (fd >= 0) close(fd);
  return reason;
}

const char *bundle_write(const char *image, const char *name, const struct bundle *bundle) {
  if (!bundle->count) return NULL;
  FILE *out = fopen(format("%s/%s", image, name), "we");
  struct manifest manifest = {.file = out ? fopen(format("%s/%s.manifest", image, name), "we") : NULL};
  const char *reason = NULL;
  EACH(file, *bundle) {
    if (!reason && manifest.file) reason = write_file(out, &manifest, file);
  }
  bool is_written = manifest.file && manifest_close(&manifest);
  if (out && (ferror(out) | fclose(out))) is_written = false;
  return is_written ? reason : errno_message("cannot write the checkpoint", errno);
}

static bool read_data(FILE *in, const char *path) {
  int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  struct data_extent data;
  bool is_read = fd >= 0;
  while (is_read && (is_read = fread(&data, sizeof data, 1, in) == 1) && data.size)
    is_read = data.size > 0 && data.size <= CHUNK_BYTES && fread(chunk, (size_t)data.size, 1, in) == 1 &&
              pwrite(fd, chunk, (size_t)data.size, data.offset) == data.size;
  is_read = is_read && ftruncate(fd, data.offset) == 0;
  if (fd >= 0) close(fd);
  return is_read;
}

static bool extract_file(FILE *in, struct header header, char path[PATH_MAX]) {
  errno = EINVAL;
  if (header.path_size >= PATH_MAX || fread(path, header.path_size, 1, in) != 1) return false;
  path[header.path_size] = 0;
  if (!is_private_path(path)) return false;
  for (char *slash = path; (slash = strchr(slash + 1, '/'));) {
    *slash = 0;
    mkdir(path, 0700);
    *slash = '/';
  }
  if (header.content == DIRECTORY) return mkdir(path, 0700) == 0 || errno == EEXIST;
  return header.content == NONE || read_data(in, path);
}

const char *bundle_extract(const char *image, const char *name, void (*on_extracted)(const char *path)) {
  char path[PATH_MAX] = "";
  struct strings files = {0};
  FILE *in = fopen(format("%s/%s", image, name), "re");
  if (!in) return errno == ENOENT ? NULL : errno_message("cannot read the checkpoint", errno);
  const char *reason = NULL;
  for (struct header header; !reason && fread(&header, sizeof header, 1, in) == 1;) {
    if (!extract_file(in, header, path)) reason = format("cannot restore the job's copy of %s: %s", path, strerror(errno));
    *APPEND(files) = duplicate(path);
  }
  fclose(in);
  if (!reason) reason = tree_rebuild("", format("%s/%s.manifest", image, name));
  EACH(file, files) on_extracted(*file);
  strings_clear(&files);
  return reason;
}

bool bundle_has_originals(const char *image, const char *name) { return tree_exists("", format("%s/%s.manifest", image, name)); }
