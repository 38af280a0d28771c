/* Adds a byte to the file "ready", and waits for the file "go". It changes no vector register, and needs no library. */
#include <fcntl.h>
#include <sys/syscall.h>
#include <time.h>

static inline long call_kernel(long number, long first, long second, long third) {
  __asm__ volatile("syscall" : "+a"(number) : "D"(first), "S"(second), "d"(third) : "rcx", "r11", "memory");
  return number;
}

static inline void wait_for_go(void) {
  static const struct timespec interval = {0, 200000000};
  long ready = call_kernel(SYS_open, (long)"ready", O_WRONLY | O_CREAT | O_APPEND, 0600);
  call_kernel(SYS_write, ready, (long)".", 1);
  call_kernel(SYS_close, ready, 0, 0);
  while (call_kernel(SYS_access, (long)"go", 0, 0) < 0) call_kernel(SYS_nanosleep, (long)&interval, 0, 0);
}
