/* Waits 2 s in every kind of call that has a relative timeout, and names each wait that ends early or fails. */
#define _GNU_SOURCE
#include <errno.h>
#include <linux/futex.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <sys/epoll.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { SECONDS = 2, MILLIS = 1000 * SECONDS, EPOLL_PWAIT2 = 441 };

/* Constant, so that a checkpoint cannot shorten it in place. */
static const struct timespec TIMEOUT = {SECONDS, 0};

static int by_nanosleep(void) { return (int)syscall(SYS_nanosleep, &TIMEOUT, NULL); }

static int by_usleep(void) { return usleep(MILLIS * 1000); }

static int by_nanosleep_with_remainder(void) { return nanosleep(&TIMEOUT, &(struct timespec){0}); }

static int by_poll(void) { return poll(NULL, 0, MILLIS); }

static int by_epoll_wait(void) { return epoll_wait(epoll_create1(0), &(struct epoll_event){0}, 1, MILLIS); }

static int by_epoll_pwait(void) { return epoll_pwait(epoll_create1(0), &(struct epoll_event){0}, 1, MILLIS, NULL); }

static int by_epoll_pwait2(void) {
  long result = syscall(EPOLL_PWAIT2, epoll_create1(0), &(struct epoll_event){0}, 1, &TIMEOUT, NULL, 0);
  return result < 0 && errno == ENOSYS ? by_poll() : (int)result;
}

static int by_futex(void) { return !(syscall(SYS_futex, &(int){0}, FUTEX_WAIT_PRIVATE, 0, &TIMEOUT) < 0 && errno == ETIMEDOUT); }

static int by_sigtimedwait(void) {
  sigset_t set;
  sigemptyset(&set);
  sigaddset(&set, SIGUSR1);
  return !(sigtimedwait(&set, NULL, &TIMEOUT) < 0 && errno == EAGAIN);
}

static struct wait {
  const char *name;
  int (*call)(void);
} waits[] = {
    {"nanosleep", by_nanosleep},   {"usleep", by_usleep},           {"nanosleep with rest", by_nanosleep_with_remainder},
    {"poll", by_poll},             {"epoll_wait", by_epoll_wait},   {"epoll_pwait", by_epoll_pwait},
    {"epoll_pwait2", by_epoll_pwait2}, {"futex", by_futex},         {"sigtimedwait", by_sigtimedwait},
};

enum { WAITS = sizeof waits / sizeof *waits };

static void *measure(void *argument) {
  const struct wait *wait = argument;
  struct timespec before, after;
  clock_gettime(CLOCK_MONOTONIC, &before);
  int result = wait->call();
  clock_gettime(CLOCK_MONOTONIC, &after);
  double seconds = (double)(after.tv_sec - before.tv_sec) + (double)(after.tv_nsec - before.tv_nsec) / 1e9;
  if (result != 0 || seconds < SECONDS - 0.01) dprintf(1, "%s returned %d after %.3f s\n", wait->name, result, seconds);
  return NULL;
}

int main(void) {
  pthread_t threads[WAITS];
  for (int i = 0; i < WAITS; i++) pthread_create(&threads[i], NULL, measure, &waits[i]);
  dprintf(1, "ready\n");
  for (int i = 0; i < WAITS; i++) pthread_join(threads[i], NULL);
  dprintf(1, "all have ended\n");
  while (access("go", F_OK) < 0) usleep(20000);
  return 0;
}
