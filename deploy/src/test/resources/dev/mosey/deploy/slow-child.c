/* Starts one program after another until there is a file "go". Each child execs only when its parent is told to stop. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

static int is_told_to_stop(const char *status) {
  char text[4096] = "";
  int fd = open(status, O_RDONLY);
  char *pending = read(fd, text, sizeof text - 1) > 0 ? strstr(text, "ShdPnd:") : NULL;
  close(fd);
  return pending && strtoull(pending + 7, NULL, 16) & 1ull << (SIGSTOP - 1);
}

int main(void) {
  char status[64];
  int ended = 0;
  snprintf(status, sizeof status, "/proc/%d/status", getpid());
  while (!ended && access("go", F_OK) < 0) {
    if (vfork() == 0) {
      close(creat("ready", 0600));
      while (access("go", F_OK) < 0 && !is_told_to_stop(status)) usleep(10000); /* sleeps because nothing tells of either */
      execlp("true", "true", (char *)NULL);
      _exit(127);
    }
    wait(&ended);
  }
  return ended != 0;
}
