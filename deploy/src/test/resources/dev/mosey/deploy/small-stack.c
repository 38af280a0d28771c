/* Waits for a file "go" on a stack as small as a coroutine's, with data right below; fails if that has changed. */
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
  while (access("go", F_OK) < 0) usleep(10000); /* sleeps because nothing tells of a file */
}

int main(void) {
  static const char untouched[sizeof memory.data];
  /* Memory of a file that is gone: for a move the program is made to open another one. */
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
