/*
 * Usage: random-mappings SEED. Applies random memory calls to a range, creates the file ready.SEED, waits for the file "go",
 * and applies more. Prints each call's result, and the flags and contents of the range. A line "joined" says that mremap
 * accepts a part of the range. With an odd seed, the range consists of several mmap calls. Whether Linux joins those
 * depends on the order of their first writes, and so does their flag "ac". Neither is printed after the later calls.
 */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

enum { PAGE = 4096, UNIT = 16 * PAGE, UNITS = 48, HALF = 8 * UNIT, CALLS = 40, BALLAST_BYTES = 5 << 20, PRIVATE = MAP_PRIVATE | MAP_ANONYMOUS };
enum { WIPE_ON_FORK = 18, KEEP_ON_FORK = 19, GUARD_INSTALL = 102, GUARD_REMOVE = 103, DROPPABLE = 8, CALL_MSEAL = 462, ALL_ON_FAULT = 4 };

#define PICK(...) ((int[]){__VA_ARGS__}[random() % (sizeof((int[]){__VA_ARGS__}) / sizeof(int))])

static char *const range = (char *)0x200000000000;
static int is_one_mapping;

/* These calls fail instead of raising a signal. */
static void write_word(char *address, long value) {
  process_vm_writev(getpid(), &(struct iovec){&value, sizeof value}, 1, &(struct iovec){address, sizeof value}, 1, 0);
}

static long read_word(char *address) {
  long value = -1;
  process_vm_readv(getpid(), &(struct iovec){&value, sizeof value}, 1, &(struct iovec){address, sizeof value}, 1, 0);
  return value;
}

static void random_call(void) {
  long first = random() % UNITS, count = 1 + random() % (random() % 3 ? 4 : 24), result = 0;
  size_t size = (size_t)(first + count > UNITS ? UNITS - first : count) * UNIT;
  char *start = range + first * UNIT;
  int protection = PICK(PROT_NONE, PROT_READ, PROT_READ | PROT_WRITE, PROT_READ | PROT_WRITE), call = (int)(random() % 16);
  if (call < 2 && !is_one_mapping) result = (long)mmap(start, size, protection, PRIVATE | MAP_FIXED | PICK(0, 0, 0, MAP_NORESERVE), -1, 0);
  else if (call < 7) result = mprotect(start, size, protection);
  else if (call < 9)
    result = madvise(start, size, PICK(MADV_NORMAL, MADV_RANDOM, MADV_DONTFORK, MADV_DOFORK, MADV_DONTDUMP, MADV_DODUMP, MADV_NOHUGEPAGE, MADV_DONTNEED,
                                       WIPE_ON_FORK, KEEP_ON_FORK, GUARD_REMOVE));
  else if (call < 10) result = madvise(start, PAGE, GUARD_INSTALL);
  else if (call < 11) result = syscall(SYS_mlock2, start, size, PICK(0, 1));
  else if (call < 12) result = munlock(start, size);
  else
    for (size_t offset = 0, step = (size_t)PICK(1, 1, 3, 40) * PAGE; offset < size; offset += step) write_word(start + offset, random());
  printf("call %d at %ld+%ld: %s\n", call, first, count, result == -1 ? strerror(errno) : "ok");
}

/* The kernel sets "sd" and "gu" by itself. */
static void print_flags(const char *name, char *address, int is_exact) {
  char line[512];
  uintptr_t from = 0, to = 0, a, b;
  FILE *maps = fopen("/proc/self/smaps", "re");
  printf("%s:", name);
  while (fgets(line, sizeof line, maps)) {
    if (sscanf(line, "%lx-%lx ", &a, &b) == 2) from = a, to = b;
    if (strncmp(line, "VmFlags:", 8) != 0 || (uintptr_t)address < from || (uintptr_t)address >= to) continue;
    for (char *flag = strtok(line + 8, " \n"); flag; flag = strtok(NULL, " \n"))
      if (strcmp(flag, "sd") != 0 && strcmp(flag, "gu") != 0 && (is_exact || strcmp(flag, "ac") != 0)) printf(" %s", flag);
  }
  fclose(maps);
  printf(" %lx %lx %lx\n", read_word(address), read_word(address + PAGE), read_word(address + 3 * PAGE));
}

/* The mapping cannot grow in place, so the call changes nothing. It fails with EFAULT if the part spans two mappings. */
static int is_joined(char *start, size_t size) { return mremap(start, size + PAGE, size + 2 * PAGE, 0) != MAP_FAILED || errno != EFAULT; }

static void print_range(const char *phase, int is_exact) {
  char name[32];
  for (int unit = 0; unit < UNITS; unit++) {
    snprintf(name, sizeof name, "%s %d", phase, unit);
    print_flags(name, range + unit * UNIT, is_exact);
    if (is_exact && unit + 2 < UNITS && is_joined(range + unit * UNIT, UNIT)) printf("joined %s\n", name);
  }
}

int main(int count, char **arguments) {
  int seed = atoi(arguments[count - 1]);
  char ready[32], *ballast = malloc(BALLAST_BYTES), *droppable = mmap(NULL, 4 * PAGE, PROT_READ | PROT_WRITE, DROPPABLE | MAP_ANONYMOUS, -1, 0);
  char *sealed = mmap(NULL, 4 * PAGE, PROT_READ | PROT_WRITE, PRIVATE, -1, 0);
  srandom((unsigned)seed);
  for (long offset = 0; offset < BALLAST_BYTES; offset += PAGE) write_word(ballast + offset, offset + 1);
  write_word(droppable, 7);
  write_word(sealed, 9);
  mprotect(sealed, 4 * PAGE, PROT_READ);
  syscall(CALL_MSEAL, sealed, 4 * PAGE, 0);
  is_one_mapping = seed % 2 == 0;
  if (mmap(range, UNITS * UNIT, seed % 4 == 1 ? PROT_NONE : PROT_READ | PROT_WRITE, PRIVATE | MAP_FIXED, -1, 0) != range) return 1;
  if (is_one_mapping) write_word(range, 1);
  /* These buffers get their second half later, as with an allocator that reserves or maps memory in steps. */
  char *reserved = mmap(range + 2 * UNITS * UNIT, 2 * HALF, PROT_NONE, PRIVATE | MAP_FIXED, -1, 0);
  char *extended = mmap(range + 4 * UNITS * UNIT, HALF, PROT_READ | PROT_WRITE, PRIVATE | MAP_FIXED, -1, 0);
  mprotect(reserved, HALF, PROT_READ | PROT_WRITE);
  memset(reserved, 1, HALF), memset(extended, 1, HALF);
  for (int i = 0; i < CALLS; i++) random_call();
  if (seed % 5 == 0) mlockall(MCL_FUTURE | (seed % 2 ? ALL_ON_FAULT : 0));
  snprintf(ready, sizeof ready, "ready.%d", seed);
  close(open(ready, O_WRONLY | O_CREAT, 0600));
  while (access("go", F_OK) < 0) usleep(50000);
  print_flags("droppable", droppable, 1);
  print_flags("sealed", sealed, 1);
  print_flags("new", mmap(NULL, 4 * PAGE, PROT_READ | PROT_WRITE, PRIVATE, -1, 0), 1);
  mprotect(reserved + HALF, HALF, PROT_READ | PROT_WRITE);
  mmap(extended + HALF, HALF, PROT_READ | PROT_WRITE, PRIVATE | MAP_FIXED, -1, 0);
  reserved[HALF] = extended[HALF] = 1;
  if (is_joined(reserved, HALF)) puts("joined reserved");
  if (is_joined(extended, HALF)) puts("joined extended");
  print_range("resumed", 1);
  for (int i = 0; i < CALLS; i++) random_call();
  print_range("changed", is_one_mapping);
  munlockall();
  for (int unit = 0; unit < UNITS; unit++) mprotect(range + unit * UNIT, UNIT, PROT_READ | PROT_WRITE);
  for (int *advice = (int[]){MADV_NORMAL, MADV_DOFORK, MADV_DODUMP, KEEP_ON_FORK, MADV_NOHUGEPAGE, -1}; *advice >= 0; advice++) madvise(range, UNITS * UNIT, *advice);
  print_range("uniform", is_one_mapping);
  return read_word(ballast + PAGE) != PAGE + 1;
}
