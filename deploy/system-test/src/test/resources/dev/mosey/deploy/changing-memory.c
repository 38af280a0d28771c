/*
 * changing-memory MIB PERCENT: two processes share MIB of memory equally. After each stop, as for a checkpoint, they
 * append to the file "stops", change PERCENT of their pages, and drop, add and protect others. When the file "finish"
 * exists, they verify every word. Mosey hides its SIGCONT from a job, but the parent gets SIGCHLD.
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

enum { PAGE = 4096, WORDS = PAGE / 8, GROWTH_PAGES = 16, PROTECTED_PAGES = 100, PAGES_MAX = 1 << 22 };

static uint64_t *memory;
static uint32_t seeds[PAGES_MAX];
static size_t pages;
static volatile sig_atomic_t was_continued;

static void on_continue(int number) { was_continued = number; }

static void fill(size_t page) {
  seeds[page] = (uint32_t)random();
  for (size_t word = 0; word < WORDS; word++) memory[page * WORDS + word] = seeds[page] * (word + 1);
}

static void change(int percent) {
  mprotect(memory, PROTECTED_PAGES * PAGE, PROT_READ | PROT_WRITE);
  for (size_t page = 0; page < pages; page++)
    if (random() % 100 < percent) fill(page);
  size_t dropped = (size_t)random() % pages;
  madvise(memory + dropped * WORDS, PAGE, MADV_DONTNEED);
  seeds[dropped] = 0;
  for (int i = 0; i < GROWTH_PAGES; i++) fill(pages++);
  mprotect(memory, PROTECTED_PAGES * PAGE, PROT_NONE);
}

int main(int count, char **arguments) {
  if (count != 3) return 2;
  size_t initial_pages = (size_t)atol(arguments[1]) * 128, wrong = 0;
  memory = mmap(NULL, (initial_pages + 16384) * PAGE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  signal(SIGCHLD, on_continue);
  signal(SIGUSR1, on_continue);
  while (pages < initial_pages) fill(pages++);
  pid_t child = fork();
  srandom(child ? 2 : 3);
  if (child) close(creat("started", 0600));
  while (access("finish", F_OK) != 0) {
    usleep(20000);
    if (!was_continued) continue;
    was_continued = 0;
    if (access("finish", F_OK) == 0) break; /* the child has exited */
    if (child) kill(child, SIGUSR1);
    change(atoi(arguments[2]));
    int stops = open("stops", O_WRONLY | O_CREAT | O_APPEND, 0600);
    if (write(stops, ".", 1) != 1 || close(stops) != 0) return 2;
  }
  mprotect(memory, PROTECTED_PAGES * PAGE, PROT_READ);
  for (size_t word = 0; word < pages * WORDS; word++) wrong += memory[word] != seeds[word / WORDS] * (word % WORDS + 1);
  if (child) wait(NULL);
  printf("%zu wrong words\n", wrong);
  return wrong != 0;
}
