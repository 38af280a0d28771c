/* Blocks in many kinds of timed wait at once, and reports each result and whether the wait lasted its full time. */
#define _GNU_SOURCE
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/select.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

enum { SECONDS = 4, MILLIS = 1000 * SECONDS };

static struct timespec deadline_on(clockid_t clock) {
  struct timespec deadline;
  clock_gettime(clock, &deadline);
  deadline.tv_sec += SECONDS;
  return deadline;
}

static int by_nanosleep(void) {
  struct timespec time = {SECONDS, 0};
  return nanosleep(&time, NULL);
}

static int by_clock(void) {
  struct timespec deadline = deadline_on(CLOCK_MONOTONIC);
  return clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &deadline, NULL);
}

static int by_sleep(void) { return (int)sleep(SECONDS); }

static int by_poll(void) { return poll(NULL, 0, MILLIS); }

static int by_ppoll(void) {
  struct timespec time = {SECONDS, 0};
  return ppoll(NULL, 0, &time, NULL);
}

static int by_select(void) {
  struct timeval time = {SECONDS, 0};
  return select(0, NULL, NULL, NULL, &time);
}

static int by_epoll(void) {
  struct epoll_event event;
  return epoll_wait(epoll_create1(0), &event, 1, MILLIS);
}

static int by_semaphore(void) {
  sem_t semaphore;
  struct timespec deadline = deadline_on(CLOCK_REALTIME);
  sem_init(&semaphore, 0, 0);
  return sem_timedwait(&semaphore, &deadline) == -1 ? errno == ETIMEDOUT : -1;
}

static int by_condition(void) {
  pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
  pthread_cond_t condition = PTHREAD_COND_INITIALIZER;
  struct timespec deadline = deadline_on(CLOCK_REALTIME);
  pthread_mutex_lock(&mutex);
  return pthread_cond_timedwait(&condition, &mutex, &deadline) == ETIMEDOUT;
}

/* Waits for ten ticks, many of which occur during migrations. */
static int by_timer(void) {
  struct itimerspec tick = {{0, 400000000}, {0, 400000000}};
  int timer = timerfd_create(CLOCK_MONOTONIC, 0);
  uint64_t ticks = 0;
  timerfd_settime(timer, 0, &tick, NULL);
  for (uint64_t expirations; ticks < 10; ticks += expirations) {
    if (read(timer, &expirations, sizeof expirations) != sizeof expirations) return -1;
  }
  return 0;
}

static const struct wait {
  const char *name;
  int (*call)(void);
  clockid_t clock; /* the wait's clock; only CLOCK_REALTIME advances between checkpoint and restore */
} waits[] = {
    {"nanosleep", by_nanosleep, CLOCK_MONOTONIC},
    {"clock_nanosleep", by_clock, CLOCK_MONOTONIC},
    {"sleep", by_sleep, CLOCK_MONOTONIC},
    {"poll", by_poll, CLOCK_MONOTONIC},
    {"ppoll", by_ppoll, CLOCK_MONOTONIC},
    {"select", by_select, CLOCK_MONOTONIC},
    {"epoll_wait", by_epoll, CLOCK_MONOTONIC},
    {"sem_timedwait", by_semaphore, CLOCK_REALTIME},
    {"pthread_cond_timedwait", by_condition, CLOCK_REALTIME},
    {"timerfd", by_timer, CLOCK_MONOTONIC},
};

enum { WAITS = sizeof waits / sizeof *waits };

static struct result {
  int returned;
  double seconds;
} results[WAITS];

static void *measure(void *argument) {
  struct result *result = argument;
  const struct wait *wait = &waits[result - results];
  struct timespec before, after;
  clock_gettime(wait->clock, &before);
  result->returned = wait->call();
  clock_gettime(wait->clock, &after);
  result->seconds = (double)(after.tv_sec - before.tv_sec) + (double)(after.tv_nsec - before.tv_nsec) / 1e9;
  return NULL;
}

int main(void) {
  pthread_t threads[WAITS];
  for (int i = 0; i < WAITS; i++) pthread_create(&threads[i], NULL, measure, &results[i]);
  for (int i = 0; i < WAITS; i++) {
    pthread_join(threads[i], NULL);
    printf("%s returned %d %s\n", waits[i].name, results[i].returned, results[i].seconds > SECONDS - 0.1 ? "in time" : "too early");
  }
  return 0;
}
