/*
 * Usage: random-program SEED STEPS
 * Forks workers that change their memory, files and shared counters at random. The output depends only on the arguments.
 */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum { PAGE = 4096, WORKERS = 3, BLOCKS = 12, PAGES_MAX = 300, INHERITED_BYTES = 9 << 20 };

struct block {
  unsigned char *start;
  size_t pages;
};

static struct {
  sem_t lock;
  uint64_t guarded, atomic;
  double sum;
} *shared;
static struct block blocks[BLOCKS];
static unsigned char *inherited;
static uint64_t state, checksum;
static volatile sig_atomic_t signal_count;
static int journal;

static uint64_t below(uint64_t limit) {
  state = state * 6364136223846793005u + 1442695040888963407u;
  return (state >> 33) % limit;
}

static void require(int is_true, const char *what) {
  if (is_true) return;
  dprintf(journal, "%s failed: %s\n", what, strerror(errno));
  exit(1);
}

static void absorb(const unsigned char *data, size_t size) {
  for (size_t i = 0; i < size; i += 61) checksum = checksum * 31 + data[i];
}

static void scribble(unsigned char *data, size_t size) {
  for (int i = 0; i < 20; i++) {
    size_t offset = below(size), length = below(3 * PAGE);
    memset(data + offset, (int)below(256), length < size - offset ? length : size - offset);
  }
}

static void change_block(struct block *block) {
  size_t pages = 1 + below(PAGES_MAX), first = block->pages ? below(block->pages) : 0, count = block->pages ? 1 + below(block->pages - first) : 0;
  int writable = PROT_READ | PROT_WRITE, flags = MAP_PRIVATE | MAP_ANONYMOUS;
  switch (block->pages ? below(7) : 0) {
    case 0:
      if (block->pages) require(munmap(block->start, block->pages * PAGE) == 0, "munmap");
      *block = (struct block){mmap(NULL, pages * PAGE, writable, flags, -1, 0), pages};
      break;
    case 1: *block = (struct block){mremap(block->start, block->pages * PAGE, pages * PAGE, MREMAP_MAYMOVE), pages}; break;
    case 2: require(madvise(block->start + first * PAGE, count * PAGE, MADV_DONTNEED) == 0, "madvise"); break;
    case 3:
      require(mprotect(block->start + first * PAGE, count * PAGE, below(2) ? PROT_NONE : PROT_READ) == 0, "mprotect");
      /* A copy cannot make this call, so the process returns with its mapping split. */
      if (below(2)) getpgrp();
      require(mprotect(block->start + first * PAGE, count * PAGE, writable) == 0, "mprotect");
      break;
    case 4:
      if (first) require(munmap(block->start + first * PAGE, (block->pages - first) * PAGE) == 0, "munmap");
      if (first) block->pages = first;
      break;
    case 5: block->start = mmap(block->start, block->pages * PAGE, writable, flags | MAP_FIXED, -1, 0); break;
    default: break;
  }
  require(block->start != MAP_FAILED, "mapping");
  absorb(block->start, block->pages * PAGE);
  scribble(block->start, block->pages * PAGE);
}

static void change_heap(void) {
  static unsigned char *pieces[64];
  static size_t sizes[64];
  size_t index = below(64);
  for (size_t i = index; i < 64 && below(8); i++) {
    absorb(pieces[i], sizes[i]);
    free(pieces[i]);
    sizes[i] = below(2) ? 0 : 1 + below(120000);
    pieces[i] = sizes[i] ? calloc(1, sizes[i]) : NULL;
    if (sizes[i]) scribble(pieces[i], sizes[i]);
  }
}

static void recurse(int depth) {
  unsigned char frame[3000];
  memset(frame, depth, sizeof frame);
  if (depth) recurse(depth - 1);
  else if (below(2)) getpgrp();
  absorb(frame, sizeof frame);
}

static void use_file(const char *name) {
  unsigned char data[5 * PAGE] = {0};
  int type = below(2) ? MAP_SHARED : MAP_PRIVATE, is_writable = (int)below(2), file = open(name, O_RDWR | O_CREAT, 0600);
  scribble(data, sizeof data);
  require(pwrite(file, data, sizeof data, 0) == sizeof data && close(file) == 0, "pwrite");
  file = open(name, is_writable ? O_RDWR : O_RDONLY);
  unsigned char *mapped = mmap(NULL, sizeof data, PROT_READ | (is_writable ? PROT_WRITE : 0), type, file, 0);
  require(mapped != MAP_FAILED && close(file) == 0, "mapping a file");
  if (is_writable) mapped[below(sizeof data)] = 7;
  for (int i = 0; i < 5; i++) checksum += mapped[below(sizeof data)];
  /* The mapping shows a later write. */
  file = open(name, O_RDWR);
  if (below(2)) require(pwrite(file, "new", 3, 2 * PAGE) == 3, "pwrite");
  checksum += mapped[2 * PAGE];
  require(munmap(mapped, sizeof data) == 0 && read(file, data, sizeof data) == sizeof data && close(file) == 0, "reading a file");
  absorb(data, sizeof data);
}

static void count(void) {
  __atomic_add_fetch(&shared->atomic, below(100), __ATOMIC_SEQ_CST);
  while (sem_wait(&shared->lock) < 0) continue;
  shared->guarded += below(100);
  shared->sum += (double)below(100) / 4;
  sem_post(&shared->lock);
}

static void on_signal(int number) { signal_count += number; }

static void use_signal(void) {
  sigset_t set;
  sigemptyset(&set);
  sigaddset(&set, SIGUSR1);
  sigprocmask(below(2) ? SIG_BLOCK : SIG_UNBLOCK, &set, NULL);
  raise(SIGUSR1);
  checksum += (uint64_t)signal_count;
}

static void ask_child(void) {
  int status;
  pid_t child = fork();
  if (child == 0) {
    absorb(inherited, INHERITED_BYTES);
    _exit((int)(checksum % 251));
  }
  require(waitpid(child, &status, 0) == child, "waitpid");
  checksum += (uint64_t)status;
}

/* Keeps values in vector registers across departures. */
static void compute(void) {
  double values[8] = {1, 2, 3, 4, 5, 6, 7, 8};
  for (uint64_t round = below(3000000); round > 0; round--)
    for (int i = 0; i < 8; i++) values[i] = values[i] * 0.999999 + i;
  for (int i = 0; i < 8; i++) checksum += (uint64_t)(values[i] * 1000);
}

static void *wait_for_ever(void *semaphore) {
  while (sem_wait(semaphore) < 0) continue;
  return NULL;
}

static void work(int worker, long steps) {
  char name[32];
  struct timespec before, after;
  sem_t end;
  pthread_t idle;
  snprintf(name, sizeof name, "journal-%d", worker);
  journal = open(name, O_WRONLY | O_CREAT | O_TRUNC | O_APPEND, 0600);
  snprintf(name, sizeof name, "data-%d", worker);
  sem_init(&end, 0, 0);
  if (worker == 0) pthread_create(&idle, NULL, wait_for_ever, &end);
  for (long step = 0; step < steps; step++) {
    uint64_t choice = below(40);
    clock_gettime(CLOCK_MONOTONIC, &before);
    if (choice < 18) change_block(&blocks[below(BLOCKS)]);
    else if (choice < 23) change_heap();
    else if (choice < 31) count();
    else if (choice < 34) use_file(name);
    else if (choice < 36) scribble(inherited, INHERITED_BYTES);
    else if (choice < 38) recurse((int)below(1500));
    else if (choice < 39) use_signal();
    else ask_child();
    compute();
    clock_gettime(CLOCK_MONOTONIC, &after);
    require(after.tv_sec > before.tv_sec || after.tv_nsec >= before.tv_nsec, "the clock");
    dprintf(journal, "%d %ld %lu %016lx\n", worker, step, choice, checksum);
  }
  sem_post(&end);
  if (worker == 0) pthread_join(idle, NULL);
  exit(0);
}

int main(int count, char **arguments) {
  if (count != 3) return 2;
  state = strtoull(arguments[1], NULL, 10);
  shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  sem_init(&shared->lock, 1, 1);
  signal(SIGUSR1, on_signal);
  inherited = malloc(INHERITED_BYTES);
  for (size_t i = 0; i < INHERITED_BYTES; i++) inherited[i] = (unsigned char)below(256);
  for (int worker = 0; worker < WORKERS; worker++) {
    state += below(1000);
    if (fork() == 0) work(worker, strtol(arguments[2], NULL, 10));
  }
  for (int status; wait(&status) > 0;) printf("status %d\n", status);
  printf("%lu %lu %.2f\n", shared->guarded, shared->atomic, shared->sum);
  fflush(stdout);
  return system("cat journal-*") != 0;
}
