/*
 * ticking MIB THREADS: holds MIB of memory, and counts in each thread until the file "finish" exists. Timers keep
 * interrupting the threads, whose stacks are large. Each has its count in a register and in memory, which differ if a
 * handler returns to the wrong registers.
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { STACK_BYTES = 1 << 20, TICK_NANOS = 10 * 1000 * 1000, COUNTS_PER_CHECK = 1 << 20 };

static _Thread_local volatile _Atomic unsigned long stored_count;
static _Thread_local volatile sig_atomic_t has_ticked;
static char *volatile memory;
static int main_signal = SIGUSR1, other_signal = SIGUSR2; /* blocked */

static void fail(const char *reason) {
  puts(reason);
  exit(1);
}

static void on_tick(int number) { has_ticked = number; }

static __attribute__((noinline)) void touch_stack(void) {
  volatile char bytes[STACK_BYTES];
  for (size_t i = 0; i < sizeof bytes; i++) bytes[i] = 1;
}

static void start_timer(void) {
  timer_t timer;
  struct sigevent event = {.sigev_notify = SIGEV_THREAD_ID, .sigev_signo = SIGALRM, ._sigev_un._tid = gettid()};
  struct itimerspec period = {{0, TICK_NANOS}, {0, TICK_NANOS}};
  if (timer_create(CLOCK_MONOTONIC, &event, &timer) < 0 || timer_settime(timer, 0, &period, NULL) < 0) fail("no timer");
}

static void *count(void *blocked) {
  sigset_t mask;
  sigemptyset(&mask);
  sigaddset(&mask, *(int *)blocked);
  pthread_sigmask(SIG_SETMASK, &mask, NULL);
  touch_stack();
  start_timer();
  for (unsigned long number = 0; number % COUNTS_PER_CHECK || access("finish", F_OK) < 0; number++) {
    __asm__("" : "+r"(number));
    if (stored_count++ != number) fail("a handler returned to outdated registers");
  }
  pthread_sigmask(SIG_SETMASK, NULL, &mask);
  for (int number = 1; number <= SIGSYS; number++)
    if (sigismember(&mask, number) != (number == *(int *)blocked)) fail("the signal mask has changed");
  for (has_ticked = 0; !has_ticked;) continue;
  return NULL;
}

int main(int argc, char **argv) {
  if (argc != 3) fail("usage: ticking MIB THREADS");
  size_t bytes = (size_t)atol(argv[1]) << 20;
  int others = atoi(argv[2]) - 1;
  pthread_t threads[others + 1];
  memory = memset(malloc(bytes), 1, bytes);
  signal(SIGALRM, on_tick);
  for (int i = 0; i < others; i++) pthread_create(&threads[i], NULL, count, &other_signal);
  close(creat("started", 0600));
  count(&main_signal);
  for (int i = 0; i < others; i++) pthread_join(threads[i], NULL);
  puts("the counts are correct");
}
