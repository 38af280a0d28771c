#define _GNU_SOURCE
#include "util.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <fcntl.h>
#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

static void *checked(void *memory) {
  if (!memory) abort();
  return memory;
}

/* The capacity is implicit: the array doubles whenever its count reaches a power of two. */
void *grow(void *items, size_t count, size_t item_size) {
  if ((count & (count - 1)) == 0) items = checked(realloc(items, (count ? 2 * count : 1) * item_size));
  memset((char *)items + count * item_size, 0, item_size);
  return items;
}

void *allocate(size_t size) { return checked(calloc(1, size ? size : 1)); }

char *duplicate(const char *text) { return checked(strdup(text)); }

void strings_add(struct strings *strings, const char *text) {
  EACH(known, *strings) {
    if (strcmp(*known, text) == 0) return;
  }
  *APPEND(*strings) = duplicate(text);
}

void strings_clear(struct strings *strings) {
  EACH(text, *strings) free(*text);
  CLEAR(*strings);
}

const char *format(const char *pattern, ...) {
  static char texts[16][PATH_MAX + 256];
  static unsigned next;
  char *text = texts[next++ % LENGTH(texts)];
  va_list arguments;
  va_start(arguments, pattern);
  vsnprintf(text, sizeof *texts, pattern, arguments);
  va_end(arguments);
  return text;
}

bool write_text(const char *path, const char *text) {
  int fd = open(path, O_WRONLY | O_CLOEXEC);
  ssize_t written = fd < 0 ? -1 : write(fd, text, strlen(text));
  if (fd >= 0) close(fd);
  return written > 0;
}

bool starts_with(const char *text, const char *prefix) { return strncmp(text, prefix, strlen(prefix)) == 0; }

bool is_below(const char *path, const char *directory) {
  size_t size = strlen(directory);
  return strncmp(path, directory, size) == 0 && (path[size] == 0 || path[size] == '/' || strcmp(directory, "/") == 0);
}

bool is_below_any(const char *path, const struct strings *directories) {
  EACH(directory, *directories) {
    if (is_below(path, *directory)) return true;
  }
  return false;
}

bool contains_any(const char *directory, const struct strings *paths) {
  EACH(path, *paths) {
    if (is_below(*path, directory)) return true;
  }
  return false;
}

int64_t now_ns(clockid_t clock) {
  struct timespec now;
  clock_gettime(clock, &now);
  return nanos(now);
}

int64_t nanos(struct timespec time) {
  /* Saturates: some programs wait "forever" with the largest possible number of seconds. */
  if (time.tv_sec >= INT64_MAX / NANOS_PER_SECOND) return INT64_MAX;
  if (time.tv_sec <= INT64_MIN / NANOS_PER_SECOND) return INT64_MIN;
  return time.tv_sec * NANOS_PER_SECOND + time.tv_nsec;
}

void write_word(FILE *file, const char *bytes, size_t size) {
  fputs(size ? " " : " %", file);
  for (size_t i = 0; i < size; i++) {
    unsigned char byte = (unsigned char)bytes[i];
    if (byte <= ' ' || byte == '%') fprintf(file, "%%%02x", byte);
    else fputc(byte, file);
  }
}

size_t decode_word(char *word) {
  size_t size = 0;
  for (char *cursor = word; *cursor; cursor++) {
    if (*cursor != '%') {
      word[size++] = *cursor;
    } else if (cursor[1] && cursor[2]) {
      word[size++] = (char)strtol((char[]){cursor[1], cursor[2], 0}, NULL, 16);
      cursor += 2;
    }
  }
  word[size] = 0;
  return size;
}

void write_note(FILE *file, const char *start, const char *text) {
  fputs(start, file);
  write_word(file, text, strlen(text));
  fputc('\n', file);
}

char *read_word(char *word) {
  decode_word(word);
  return duplicate(word);
}

bool copy_file(const char *from, const char *to) {
  struct stat file;
  off_t offset = 0;
  int in_fd = open(from, O_RDONLY | O_CLOEXEC), out_fd = open(to, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0700);
  bool copied = in_fd >= 0 && out_fd >= 0 && fstat(in_fd, &file) == 0;
  while (copied && offset < file.st_size) copied = sendfile(out_fd, in_fd, &offset, (size_t)(file.st_size - offset)) > 0;
  if (in_fd >= 0) close(in_fd);
  if (out_fd >= 0) close(out_fd);
  return copied;
}

static void remove_children(int parent, const char *name, dev_t device) {
  struct stat file;
  if (fstatat(parent, name, &file, AT_SYMLINK_NOFOLLOW) < 0 || !S_ISDIR(file.st_mode) || file.st_dev != device) return;
  /* Another user's directory keeps its mode, which may still let this user delete the children. */
  if ((file.st_mode & S_IRWXU) != S_IRWXU && fchmodat(parent, name, S_IRWXU, 0) < 0 && errno != EPERM) return;
  DIR *directory = fdopendir(openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
  for (struct dirent *child; directory && (child = readdir(directory));) {
    if (strcmp(child->d_name, ".") == 0 || strcmp(child->d_name, "..") == 0 || unlinkat(dirfd(directory), child->d_name, 0) == 0) continue;
    remove_children(dirfd(directory), child->d_name, device);
    unlinkat(dirfd(directory), child->d_name, AT_REMOVEDIR);
  }
  if (directory) closedir(directory);
}

void remove_contents(const char *path) {
  struct stat file;
  if (lstat(path, &file) == 0) remove_children(AT_FDCWD, path, file.st_dev);
}

void remove_tree(const char *path) {
  if (rmdir(path) == 0 || errno == ENOENT) return;
  remove_contents(path);
  remove(path);
}

bool is_kernel_path(const char *path) { return is_below(path, "/proc") || is_below(path, "/sys"); }

/* Linux grants a write lease only if no other process has the file open or mapped. */
bool is_file_in_use(const char *path) {
  int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
  if (fd < 0) return false;
  fcntl(fd, F_SETSIG, SIGURG); /* If the lease is broken, the default SIGIO would terminate this process. */
  bool is_in_use = fcntl(fd, F_SETLEASE, F_WRLCK) < 0 && errno == EAGAIN;
  close(fd);
  return is_in_use;
}

/* A socket's address has only 108 bytes, so the socket is named by a descriptor. */
int connect_socket(const char *path) {
  struct sockaddr_un address = {.sun_family = AF_UNIX};
  int file = open(path, O_PATH | O_CLOEXEC), fd = file < 0 ? -1 : socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  snprintf(address.sun_path, sizeof address.sun_path, "/proc/self/fd/%d", file);
  bool is_connected = fd >= 0 && connect(fd, (struct sockaddr *)&address, sizeof address) == 0;
  if (file >= 0) close(file);
  if (fd >= 0 && !is_connected) close(fd);
  return is_connected ? fd : -1;
}
