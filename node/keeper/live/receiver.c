/*
 * The library mosd-receiver.so, which is preloaded into "criu restore" on the target of a direct migration. Before CRIU's
 * main function runs, it receives the job's memory and then CRIU's arguments. Later it supplies the carriers.
 *
 * It relies on two details of criu/mem.c: a process reserves one inaccessible area for its private mappings, and creates
 * each of them there with the C library's mmap. The probe tests this, and placement.c verifies every carrier.
 */
#define _GNU_SOURCE
#include "transfer.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { ADVICE_COLLAPSE = 25, ARGUMENT_BYTES_MAX = 16384, ANONYMOUS = MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE };

static struct {
  char *start;
  uint64_t size;
} windows[WINDOWS_MAX];

static bool has_received, uses_huge_pages;

/* Where huge pages are the default, as on Debian, a write to a sparse window would take 2 MiB. */
static void permit_huge_pages(bool is_permitted) {
  if (uses_huge_pages) prctl(PR_SET_THP_DISABLE, (long)!is_permitted, 0L, 0L, 0L);
}

static void *kernel_mmap(void *address, size_t size, long protection, long flags, long fd, off_t offset) {
  return (void *)syscall(SYS_mmap, address, size, protection, flags, fd, offset);
}

/* With the same alignment in the window, the carrier and the job, mremap moves whole page tables and keeps huge pages. */
static char *map_aligned(size_t size, int protection) {
  char *start = kernel_mmap(NULL, size + HUGE_PAGE, protection, ANONYMOUS, -1, 0);
  if (start == MAP_FAILED) return start;
  size_t skipped = -(uintptr_t)start % HUGE_PAGE;
  if (skipped) munmap(start, skipped);
  munmap(start + skipped + size, HUGE_PAGE - skipped);
  return start + skipped;
}

static void *map_carrier(char *address, size_t size, uint64_t tag) {
  uint64_t id = (tag >> TAG_WINDOW_SHIFT) - 1, offset = tag - CARRIER_TAG(id, 0);
  if (id >= WINDOWS_MAX || offset + size > windows[id].size) return MAP_FAILED;
  if (mremap(windows[id].start + offset, size, size, MREMAP_MAYMOVE | MREMAP_FIXED, address) != address) return MAP_FAILED;
  windows[id].start = address - offset; /* for the process's children */
  permit_huge_pages(false);
  memcpy(address, &tag, sizeof tag);
  permit_huge_pages(true);
  return address;
}

static void *intercept_mmap(void *address, size_t size, int protection, int flags, int fd, off_t offset) {
  bool is_anonymous = has_received && (flags & MAP_ANONYMOUS);
  if (is_anonymous && (flags & MAP_FIXED) && offset >> TAG_WINDOW_SHIFT) return map_carrier(address, size, (uint64_t)offset);
  if (is_anonymous && !address && protection == PROT_NONE && size >= HUGE_PAGE) return map_aligned(size, protection);
  void *result = kernel_mmap(address, size, protection, flags, fd, offset);
  /* CRIU makes every mapping writable at first, including reservations that exceed the machine's memory. */
  bool is_too_large = has_received && result == MAP_FAILED && errno == ENOMEM;
  return is_too_large ? kernel_mmap(address, size, protection, flags | MAP_NORESERVE, fd, offset) : result;
}

extern __typeof__(intercept_mmap) mmap __attribute__((alias("intercept_mmap")));
extern __typeof__(intercept_mmap) mmap64 __attribute__((alias("intercept_mmap")));

static void require(bool condition) {
  if (!condition) _exit(1);
}

static void read_fully(int fd, void *to, size_t size) {
  for (size_t done = 0; done < size;) {
    ssize_t count = read(fd, (char *)to + done, size - done);
    require(count > 0);
    done += (size_t)count;
  }
}

/* Under a limit on virtual memory, the source must learn before its first round that it needs a stored image. */
static bool has_address_space(void) {
  size_t size = (size_t)1 << 40;
  char *start = map_aligned(size, PROT_READ | PROT_WRITE);
  return start != MAP_FAILED && munmap(start, size) == 0;
}

static bool allows_huge_pages(void) {
  char setting[64] = "";
  int fd = open("/sys/kernel/mm/transparent_hugepage/enabled", O_RDONLY | O_CLOEXEC);
  bool is_read = fd >= 0 && read(fd, setting, sizeof setting - 1) > 0;
  if (fd >= 0) close(fd);
  return is_read && !strstr(setting, "[never]") && prctl(PR_GET_THP_DISABLE, 0L, 0L, 0L, 0L) == 0;
}

/* Huge pages make CRIU's forks cheap. Unlike MADV_HUGEPAGE, a collapse leaves no flag on the job's mapping. */
static void receive_memory(int stream) {
  uses_huge_pages = allows_huge_pages();
  permit_huge_pages(false);
  struct record record;
  for (read_fully(stream, &record, sizeof record); record.kind != RECORD_END; read_fully(stream, &record, sizeof record)) {
    require(record.window < WINDOWS_MAX);
    if (record.kind == RECORD_WINDOW) {
      windows[record.window].start = map_aligned(record.size, PROT_READ | PROT_WRITE);
      windows[record.window].size = record.size;
      require(windows[record.window].start != MAP_FAILED);
      continue;
    }
    require(record.offset < windows[record.window].size && record.size <= windows[record.window].size - record.offset);
    char *pages = windows[record.window].start + record.offset;
    if (record.kind == RECORD_DROP) {
      require(madvise(pages, record.size, MADV_DONTNEED) == 0);
      continue;
    }
    if (uses_huge_pages && record.size == HUGE_PAGE) {
      permit_huge_pages(true);
      *pages = 1; /* Linux collapses no empty range. */
      madvise(pages, HUGE_PAGE, ADVICE_COLLAPSE);
      permit_huge_pages(false);
    }
    read_fully(stream, pages, record.size);
  }
  permit_huge_pages(true);
}

static int next_number(const char **text) {
  int number = 0;
  for (; **text >= '0' && **text <= '9'; ++*text) number = number * 10 + **text - '0';
  ++*text;
  return number;
}

/* The message has a timeout in seconds, an environment variable, and CRIU's arguments, which overwrite those in argv. */
static void receive_arguments(int supervisor, int count, char **arguments) {
  static char message[ARGUMENT_BYTES_MAX];
  ssize_t size = read(supervisor, message, sizeof message - 1);
  require(size > 0);
  const char *word = message;
  alarm((unsigned)next_number(&word));
  putenv((char *)word);
  for (int i = 1; (word += strlen(word) + 1) < message + size; i++) {
    require(i < count);
    arguments[i] = (char *)word;
  }
}

/* A script that starts CRIU loads this library too, as do the programs that it calls. */
__attribute__((constructor)) static void receive(int count, char **arguments) {
  const char *descriptors = getenv(RECEIVER_VARIABLE);
  if (!descriptors || count < 2 || strcmp(arguments[1], "restore") != 0) return;
  int stream = next_number(&descriptors), supervisor = next_number(&descriptors);
  close(next_number(&descriptors));
  unsetenv("LD_PRELOAD");
  require(has_address_space() && write(stream, "", 1) == 1);
  receive_memory(stream);
  close(stream);
  require(write(supervisor, "", 1) == 1);
  receive_arguments(supervisor, count, arguments);
  close(supervisor);
  /* The job's clocks were unknown when this process was forked. */
  int clocks = open("/proc/1/ns/time_for_children", O_RDONLY | O_CLOEXEC);
  require(clocks >= 0 && syscall(SYS_setns, clocks, 0) == 0);
  close(clocks);
  has_received = true;
  raise(SIGSTOP); /* for watch_restore */
}
