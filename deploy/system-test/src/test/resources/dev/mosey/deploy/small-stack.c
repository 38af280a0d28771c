/* Waits for the file "go" on a coroutine-sized stack, and fails if the data just below that stack was overwritten. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <ucontext.h>
#include <unistd.h>

static struct {
  char data[4096], stack[512];
} memory;

static void await_go(void) {
  close(creat("ready", 0600));
  while (access("go", F_OK) < 0) usleep(10000); /* sleeps because the file must be polled */
}

int main(void) {
  static const char untouched[sizeof memory.data];
  /* Maps a deleted file, so that a checkpoint must inject system calls to open a replacement. */
  int file = open("gone", O_RDWR | O_CREAT, 0600);
  if (ftruncate(file, 4096) < 0 || mmap(NULL, 4096, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0) == MAP_FAILED) return 2;
  close(file);
  unlink("gone");
  ucontext_t main_context, coroutine;
  getcontext(&coroutine);
  coroutine.uc_stack = (stack_t){.ss_sp = memory.stack, .ss_size = sizeof memory.stack};
  coroutine.uc_link = &main_context;
  makecontext(&coroutine, await_go, 0);
  swapcontext(&main_context, &coroutine);
  return memcmp(memory.data, untouched, sizeof untouched) != 0;
}
