/*
 * restless-memory MIB [aio]: keeps changing about MIB of memory in every way that a migration must follow, and verifies
 * every word before it changes a page, and again when the file "finish" exists. It creates the file "started".
 *
 * Half of the memory is shared with a child and a grandchild after a fork. Threads write, drop, protect, resize, move
 * and replace the rest. With "aio", each process has a context for asynchronous I/O, which rules out the kernel's tracking.
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

enum { PAGE = 4096, WORDS = PAGE / 8, THREADS = 4, SCATTERED_AREAS = 100, SMALL_PAGES = 256, WRITABLE = PROT_READ | PROT_WRITE };

struct area {
  uint64_t *words;
  uint32_t *seeds; /* 0 for a page of zeros */
  size_t pages;
  unsigned random;
};

static size_t thread_pages;
static bool uses_aio;
static struct area constant, scattered[SCATTERED_AREAS]; /* never written after the fork */

static void require(bool condition, const char *failure) {
  if (condition) return;
  dprintf(1, "failed: %s\n", failure);
  _exit(1);
}

static size_t below(struct area *area, size_t limit) { return (size_t)rand_r(&area->random) % limit; }

static void *map(size_t pages) {
  void *start = mmap(NULL, pages * PAGE, WRITABLE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  require(start != MAP_FAILED, "mmap");
  return start;
}

static void *map_apart(size_t number, size_t pages) {
  void *address = (void *)((number + 8) << 37);
  require(mmap(address, pages * PAGE, WRITABLE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0) == address, "mmap");
  return address;
}

static void generate(uint64_t *words, uint32_t seed) {
  for (size_t word = 0; word < WORDS; word++) words[word] = seed * (word + 1);
}

static void verify(const struct area *area, size_t from, size_t to) {
  for (size_t word = from * WORDS; word < to * WORDS; word++) require(area->words[word] == area->seeds[word / WORDS] * (word % WORDS + 1), "wrong word");
}

static void fill(struct area *area, size_t from, size_t to) {
  for (size_t page = from; page < to; page++) generate(area->words + page * WORDS, area->seeds[page] = (uint32_t)rand_r(&area->random));
}

static struct area create(void *words, size_t pages, unsigned random) {
  struct area area = {words, calloc(2 * pages, sizeof *area.seeds), pages, random};
  require(area.seeds, "calloc");
  fill(&area, 0, pages);
  return area;
}

static void write_through_kernel(struct area *area, size_t page) {
  uint64_t words[WORDS];
  int ends[2];
  generate(words, ++area->seeds[page]);
  require(pipe(ends) == 0 && write(ends[1], words, PAGE) == PAGE && read(ends[0], area->words + page * WORDS, PAGE) == PAGE, "pipe");
  close(ends[0]);
  close(ends[1]);
}

static void change_page(struct area *area) {
  size_t page = below(area, area->pages), kind = below(area, 8);
  verify(area, page, page + 1);
  if (kind < 3) area->seeds[page] = 0;
  if (kind < 2) require(madvise(area->words + page * WORDS, PAGE, MADV_DONTNEED) == 0, "madvise");
  if (kind == 1) verify(area, page, page + 1); /* maps the kernel's zero page */
  if (kind == 2) generate(area->words + page * WORDS, 0);
  if (kind == 3) write_through_kernel(area, page);
  if (kind > 3) fill(area, page, page + 1);
}

/* mremap fails unless the area is still one mapping. */
static void resize(struct area *area, bool moves) {
  size_t pages = thread_pages / 2 + below(area, thread_pages), earlier = area->pages;
  area->words = mremap(area->words, earlier * PAGE, pages * PAGE, MREMAP_MAYMOVE | (moves ? MREMAP_FIXED : 0), moves ? map(pages) : NULL);
  require(area->words != MAP_FAILED, "mremap");
  area->pages = pages;
  fill(area, earlier, pages);
}

static void verify_in_child(const struct area *area) {
  int status;
  pid_t child = fork();
  if (child == 0) {
    usleep(200000);
    verify(area, 0, area->pages);
    _exit(0);
  }
  require(waitpid(child, &status, 0) == child && status == 0, "child");
}

static void change_mapping(struct area *area) {
  size_t kind = below(area, 6), bytes = area->pages * PAGE;
  verify(area, 0, area->pages);
  if (kind < 2) resize(area, kind == 1);
  if (kind == 2) verify_in_child(area);
  if (kind == 3) {
    require(mmap(area->words, bytes, WRITABLE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED, -1, 0) == area->words, "mmap");
    memset(area->seeds, 0, area->pages * sizeof *area->seeds);
    fill(area, 0, area->pages / 2);
  }
  if (kind > 3) {
    mprotect(area->words, bytes, kind == 4 ? PROT_READ : PROT_NONE);
    usleep(200000);
    require(syscall(SYS_getcwd, area->words, PAGE) < 0, "protection lost");
    mprotect(area->words, bytes, WRITABLE);
  }
}

static bool continues(void) {
  static _Thread_local unsigned steps;
  usleep(2000);
  return ++steps % 32 || access("finish", F_OK) != 0;
}

static void *run_thread(void *number) {
  struct area area = create(map(thread_pages), thread_pages, (unsigned)(uintptr_t)number);
  while (continues()) {
    change_page(&area);
    if (below(&area, 300) == 0) change_mapping(&area);
  }
  verify(&area, 0, area.pages);
  free(area.seeds);
  return NULL;
}

/* Reads the bit "exclusively mapped" of each page. */
static void require_shared(const struct area *area) {
  size_t exclusive = 0;
  int pagemap = open("/proc/self/pagemap", O_RDONLY);
  for (size_t page = 0; page < area->pages; page++) {
    uint64_t entry;
    require(pread(pagemap, &entry, sizeof entry, (off_t)(((uintptr_t)area->words / PAGE + page) * sizeof entry)) == sizeof entry, "pagemap");
    exclusive += entry >> 56 & 1;
  }
  close(pagemap);
  require(exclusive < area->pages / 2, "constant pages are no longer shared");
}

static void run_process(struct area *shared, unsigned depth) {
  _Alignas(PAGE) uint64_t stack[SMALL_PAGES * WORDS];
  unsigned long context = 0;
  require(!uses_aio || syscall(SYS_io_setup, 1, &context) == 0, "io_setup");
  shared->random += depth;
  struct area on_stack = create(stack, SMALL_PAGES, depth);
  while (continues()) {
    change_page(shared);
    change_page(&on_stack);
    if (depth == 2 && below(&on_stack, 20) == 0) require_shared(&constant);
  }
  verify(shared, 0, shared->pages);
  verify(&on_stack, 0, on_stack.pages);
  verify(&constant, 0, constant.pages);
  for (size_t i = 0; i < SCATTERED_AREAS; i++) verify(&scattered[i], 0, 1);
  free(on_stack.seeds);
}

int main(int count, char **arguments) {
  if (count < 2) return 2;
  size_t pages = strtoul(arguments[1], NULL, 10) * 128;
  pthread_t threads[THREADS];
  unsigned depth = 0;
  pid_t child = 0;
  int status;
  uses_aio = count > 2;
  thread_pages = pages / THREADS;
  char *heap = sbrk((intptr_t)((pages + 1) * PAGE));
  struct area shared = create(heap + -(uintptr_t)heap % PAGE, pages, 100);
  constant = create(map_apart(0, SMALL_PAGES), SMALL_PAGES, 101);
  for (size_t i = 1; i <= SCATTERED_AREAS; i++) scattered[i - 1] = create(map_apart(i, SMALL_PAGES), 1, (unsigned)i);
  while (depth < 2 && (child = fork()) == 0) depth++;
  for (uintptr_t i = 0; depth == 0 && i < THREADS; i++) pthread_create(&threads[i], NULL, run_thread, (void *)(i + 10));
  if (depth == 0) close(creat("started", 0600));
  run_process(&shared, depth);
  for (size_t i = 0; depth == 0 && i < THREADS; i++) pthread_join(threads[i], NULL);
  require(child == 0 || (waitpid(child, &status, 0) == child && status == 0), "child");
  if (depth == 0) puts("every word is correct");
  free(shared.seeds);
  return 0;
}
