/* Blocks three processes in system calls, and reports how each call ends after the process has received SIGUSR1. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

static int ends[2];

static void on_signal(int signal) {
  if (write(ends[1], &signal, 1) != 1) abort();
}

static long call_sleep(void) { return usleep(10000000); }

static long call_read(void) { return read(ends[0], &(char){0}, 1); }

static pid_t start(long (*call)(void), int flags) {
  pid_t child = fork();
  if (child) return child;
  if (pipe(ends) < 0) abort();
  sigaction(SIGUSR1, &(struct sigaction){.sa_handler = on_signal, .sa_flags = flags}, NULL);
  _exit(call() < 0 && errno == EINTR);
}

static void await_blocked(pid_t child) {
  char path[64], state = 0;
  snprintf(path, sizeof path, "/proc/%d/stat", child);
  while (state != 'S') {
    FILE *file = fopen(path, "r");
    if (!file || fscanf(file, "%*d %*s %c", &state) != 1) abort();
    fclose(file);
    usleep(1000);
  }
}

int main(void) {
  const char *names[] = {"sleep", "read", "read with SA_RESTART"};
  signal(SIGUSR1, SIG_IGN);
  pid_t children[] = {start(call_sleep, SA_RESTART), start(call_read, 0), start(call_read, SA_RESTART)};
  for (int i = 0; i < 3; i++) await_blocked(children[i]);
  puts("ready");
  fflush(stdout);
  for (int i = 0; i < 3; i++) {
    int status;
    if (waitpid(children[i], &status, 0) < 0 || !WIFEXITED(status)) abort();
    printf("%s: %s\n", names[i], WEXITSTATUS(status) ? "interrupted" : "completed");
  }
}
