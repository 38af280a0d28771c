/* Starts one timer of each kind, and reports whether it expires early on the monotonic clock or loses ticks. */
#define _GNU_SOURCE
#include <pthread.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/time.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

enum { SECONDS = 3, TICK_NANOS = 10000000, UNREAD_TICKS = 50 };

static double now(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return (double)time.tv_sec + (double)time.tv_nsec / 1e9;
}

static struct timer {
  const char *name;
  int signal; /* 0: the timer is read from timer_fd */
  double expired;
  pthread_t thread;
} timers[] = {{.name = "setitimer", .signal = SIGALRM}, {.name = "timer_create", .signal = SIGUSR1}, {.name = "timerfd"}};

enum { TIMERS = sizeof timers / sizeof *timers };

static int timer_fd;

static void *await_expiry(void *argument) {
  struct timer *timer = argument;
  uint64_t ticks;
  sigset_t set;
  sigemptyset(&set);
  if (timer->signal) sigaddset(&set, timer->signal);
  if (timer->signal ? sigwaitinfo(&set, NULL) > 0 : read(timer_fd, &ticks, sizeof ticks) > 0) timer->expired = now();
  return NULL;
}

int main(void) {
  sigset_t all;
  sigfillset(&all);
  sigprocmask(SIG_BLOCK, &all, NULL);
  int periodic = timerfd_create(CLOCK_MONOTONIC, 0);
  timerfd_settime(periodic, 0, &(struct itimerspec){{0, TICK_NANOS}, {0, TICK_NANOS}}, NULL);
  nanosleep(&(struct timespec){0, UNREAD_TICKS * TICK_NANOS}, NULL);
  double due = now() + SECONDS;
  struct itimerspec once = {.it_value = {SECONDS, 0}};
  timer_t posix_timer;
  setitimer(ITIMER_REAL, &(struct itimerval){.it_value = {SECONDS, 0}}, NULL);
  timer_create(CLOCK_MONOTONIC, &(struct sigevent){.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGUSR1}, &posix_timer);
  timer_settime(posix_timer, 0, &once, NULL);
  timer_fd = timerfd_create(CLOCK_MONOTONIC, 0);
  timerfd_settime(timer_fd, 0, &once, NULL);
  for (int i = 0; i < TIMERS; i++) pthread_create(&timers[i].thread, NULL, await_expiry, &timers[i]);
  puts("ready");
  fflush(stdout);
  while (access("go", F_OK) < 0) usleep(20000);
  uint64_t ticks = 0;
  printf("unread ticks: %s\n", read(periodic, &ticks, sizeof ticks) > 0 && ticks >= UNREAD_TICKS ? "kept" : "lost");
  for (int i = 0; i < TIMERS; i++) {
    pthread_join(timers[i].thread, NULL);
    printf("%s: %s\n", timers[i].name, timers[i].expired >= due ? "on time" : "too early");
  }
  return 0;
}
