/* Small helpers that exit on failure. The programs are short-lived, so they free only memory that could accumulate. */
#define _GNU_SOURCE
#include "step.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

void fail(const char *pattern, ...) {
  char message[1024];
  va_list arguments;
  va_start(arguments, pattern);
  vsnprintf(message, sizeof message, pattern, arguments);
  va_end(arguments);
  fprintf(stderr, "srun: error: %s\n", message);
  _exit(STATUS_FAILED);
}

char *format(const char *pattern, ...) {
  char *text;
  va_list arguments;
  va_start(arguments, pattern);
  int size = vasprintf(&text, pattern, arguments);
  va_end(arguments);
  if (size < 0) fail("out of memory");
  return text;
}

void *resize(void *memory, size_t size) {
  memory = realloc(memory, size);
  if (!memory) fail("out of memory");
  return memory;
}

void *allocate(size_t count, size_t size) {
  void *memory = calloc(count, size);
  if (!memory) fail("out of memory");
  return memory;
}

/* Appends to a NULL-terminated list, which may itself be NULL. */
void append(char ***list, char *item) {
  size_t count = 0;
  while (*list && (*list)[count]) count++;
  *list = resize(*list, (count + 2) * sizeof **list);
  (*list)[count] = item;
  (*list)[count + 1] = NULL;
}

const char *variable_or(const char *name, const char *fallback) {
  const char *value = getenv(name);
  return value && *value ? value : fallback;
}

bool write_all(int fd, const void *bytes, size_t size) {
  for (size_t offset = 0; offset < size;) {
    ssize_t written = write(fd, (const char *)bytes + offset, size - offset);
    if (written >= 0)
      offset += (size_t)written;
    else if (errno == EAGAIN)
      poll(&(struct pollfd){.fd = fd, .events = POLLOUT}, 1, -1);
    else if (errno != EINTR)
      return false;
  }
  return true;
}

/* Reads until end of file or an error, and appends a NUL that is not counted. */
char *read_all(int fd, size_t *size) {
  char *bytes = NULL;
  for (*size = 0;;) {
    bytes = resize(bytes, *size + BUFSIZ + 1);
    ssize_t received = read(fd, bytes + *size, BUFSIZ);
    if (received > 0)
      *size += (size_t)received;
    else if (received == 0 || errno != EINTR)
      break;
  }
  bytes[*size] = 0;
  return bytes;
}

void open_pipe(int ends[2]) {
  if (pipe2(ends, O_CLOEXEC) < 0) fail("cannot create a pipe: %m");
}

/* Forks a process that is killed when this one dies. */
pid_t fork_child(void) {
  pid_t parent = getpid(), pid = fork();
  if (pid < 0) fail("cannot start a process: %m");
  if (pid == 0 && (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || getppid() != parent)) _exit(STATUS_FAILED);
  return pid;
}

char *sibling_program(const char *name) {
  static char *directory;
  if (!directory) {
    directory = realpath("/proc/self/exe", NULL);
    if (!directory) fail("cannot find Mosey's installation: %m");
    *strrchr(directory, '/') = 0;
  }
  return format("%s/%s", directory, name);
}

bool has_prefix(const char *text, const char *const *prefixes) {
  for (; prefixes && *prefixes; prefixes++)
    if (!strncmp(text, *prefixes, strlen(*prefixes))) return true;
  return false;
}

/* Returns the share's ranks, separated by commas. */
char *list_ranks(const struct share *share) {
  char *ranks = allocate((size_t)share->tasks, sizeof "4294967295,"), *end = ranks;
  for (long i = 0; i < share->tasks; i++) end += sprintf(end, i ? ",%ld" : "%ld", share->ranks[i]);
  return ranks;
}

int64_t now_ms(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}
