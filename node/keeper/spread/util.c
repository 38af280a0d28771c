#define _GNU_SOURCE
#include "util.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { CLOSE_RANGE = 436, DESCRIPTORS_CLOSED_MAX = 65536, PROCESS_CPU_CLOCK = 2, TICK_SIGNAL = SIGVTALRM };

static void report_list(const char *format, va_list arguments) {
  char text[1024];
  vsnprintf(text, sizeof text, format, arguments);
  dprintf(STDERR_FILENO, "mosrun: %s\n", text);
}

void report(const char *format, ...) {
  va_list arguments;
  va_start(arguments, format);
  report_list(format, arguments);
  va_end(arguments);
}

void fail(const char *format, ...) {
  va_list arguments;
  va_start(arguments, format);
  report_list(format, arguments);
  va_end(arguments);
  _exit(FAILURE_STATUS);
}

void *allocate(size_t size) {
  void *memory = calloc(1, size ? size : 1);
  if (!memory) fail("out of memory");
  return memory;
}

void *reserve(void *items, size_t *capacity, size_t wanted, size_t item_size) {
  if (items && wanted <= *capacity) return items;
  *capacity = wanted + wanted / 2 + 8;
  items = realloc(items, *capacity * item_size);
  if (!items) fail("out of memory");
  return items;
}

void *bytes_extend(struct bytes *bytes, size_t size) {
  RESERVE(*bytes, bytes->count + size);
  bytes->count += size;
  return bytes->items + bytes->count - size;
}

void bytes_append(struct bytes *bytes, const void *data, size_t size) {
  if (size) memcpy(bytes_extend(bytes, size), data, size);
}

uint64_t page_ceiling(uint64_t address) { return (address + PAGE_BYTES - 1) & -(uint64_t)PAGE_BYTES; }

bool is_zero(const void *data, size_t size) {
  const uint8_t *bytes = data;
  return size == 0 || (bytes[0] == 0 && memcmp(bytes, bytes + 1, size - 1) == 0);
}

bool has_prefix(const char *text, const char *prefix) { return strncmp(text, prefix, strlen(prefix)) == 0; }

bool parse_hex(const char *text, uint8_t *data, size_t size) {
  if (strlen(text) != 2 * size || strspn(text, "0123456789abcdef") != 2 * size) return false;
  for (size_t i = 0; i < size; i++) data[i] = (uint8_t)strtoul((char[]){text[2 * i], text[2 * i + 1], 0}, NULL, 16);
  return true;
}

char *format_hex(const uint8_t *data, size_t size, char *text) {
  for (size_t i = 0; i < size; i++) {
    text[2 * i] = "0123456789abcdef"[data[i] >> 4];
    text[2 * i + 1] = "0123456789abcdef"[data[i] & 15];
  }
  text[2 * size] = 0;
  return text;
}

bool write_all(int file, const void *data, size_t size) {
  for (size_t done = 0; done < size;) {
    ssize_t written = write(file, (const char *)data + done, size - done);
    if (written < 0 && errno != EINTR) return false;
    done += written < 0 ? 0 : (size_t)written;
  }
  return true;
}

void close_from(int first, int kept) {
  for (; first <= kept; first++)
    if (first != kept) close(first);
  if (syscall(CLOSE_RANGE, first, ~0u, 0) == 0) return;
  for (; first < DESCRIPTORS_CLOSED_MAX; first++) close(first);
}

void raise_descriptor_limit(void) {
  struct rlimit limit;
  if (getrlimit(RLIMIT_NOFILE, &limit) < 0) return;
  limit.rlim_cur = limit.rlim_max;
  setrlimit(RLIMIT_NOFILE, &limit);
}

static int64_t read_clock(clockid_t clock) {
  struct timespec time;
  return clock_gettime(clock, &time) < 0 ? -1 : time.tv_sec * MICROS_PER_SECOND + time.tv_nsec / 1000;
}

int64_t now_micros(void) { return read_clock(CLOCK_MONOTONIC); }

int64_t thread_cpu_micros(void) { return read_clock(CLOCK_THREAD_CPUTIME_ID); }

int64_t cpu_micros_of(pid_t process) { return read_clock((clockid_t)(~(unsigned)process << 3 | PROCESS_CPU_CLOCK)); }

static void interrupt_only(int signal) { (void)signal; }

int ticks_start(void) {
  struct sigevent event = {.sigev_notify = SIGEV_THREAD_ID, .sigev_signo = TICK_SIGNAL};
  struct timespec period = {0, TICK_MILLIS * 1000000L};
  sigset_t tick;
  int timer;
  event._sigev_un._tid = (pid_t)syscall(SYS_gettid);
  sigaction(TICK_SIGNAL, &(struct sigaction){.sa_handler = interrupt_only}, NULL);
  sigemptyset(&tick);
  sigaddset(&tick, TICK_SIGNAL);
  sigprocmask(SIG_UNBLOCK, &tick, NULL);
  if (syscall(SYS_timer_create, CLOCK_MONOTONIC, &event, &timer) < 0) return -1;
  syscall(SYS_timer_settime, timer, 0, &(struct itimerspec){period, period}, NULL);
  return timer;
}

void ticks_stop(int timer) { syscall(SYS_timer_delete, timer); }

void await_tick(void) { usleep(TICK_MILLIS * MICROS_PER_MILLI); }

bool stat_file(int file, struct stat *result) { return syscall(SYS_fstat, file, result) == 0; }

bool stat_path(const char *path, struct stat *result) { return syscall(SYS_newfstatat, AT_FDCWD, path, result, 0) == 0; }

int proc_open(pid_t process, const char *name, int flags) {
  char path[128];
  snprintf(path, sizeof path, "/proc/%d/%s", process, name);
  return open(path, flags | O_CLOEXEC);
}

char *proc_read(pid_t process, const char *name, char *text, size_t size) {
  int file = proc_open(process, name, O_RDONLY);
  ssize_t length = file < 0 ? 0 : read(file, text, size - 1);
  if (file >= 0) close(file);
  text[MAX(length, 0)] = 0;
  return text;
}

uint64_t field_of(const char *text, const char *label, int base) {
  const char *found = strstr(text, label);
  return found ? strtoull(found + strlen(label), NULL, base) : 0;
}

struct ids threads_of(pid_t process) {
  struct ids threads = {0};
  char path[32];
  snprintf(path, sizeof path, "/proc/%d/task", process);
  DIR *directory = opendir(path);
  for (struct dirent *entry; directory && (entry = readdir(directory));)
    if (entry->d_name[0] != '.') *APPEND(threads) = (pid_t)strtol(entry->d_name, NULL, 10);
  if (directory) closedir(directory);
  return threads;
}

void add_children_of(pid_t process, pid_t thread, struct ids *children) {
  char name[48], text[PAGE_BYTES];
  snprintf(name, sizeof name, "task/%d/children", thread);
  int file = proc_open(process, name, O_RDONLY);
  pid_t child = 0;
  for (ssize_t length; file >= 0 && (length = read(file, text, sizeof text)) > 0;) {
    for (ssize_t i = 0; i < length; i++) {
      if (text[i] == ' ') *APPEND(*children) = child;
      child = text[i] == ' ' ? 0 : child * 10 + text[i] - '0';
    }
  }
  if (file >= 0) close(file);
}
