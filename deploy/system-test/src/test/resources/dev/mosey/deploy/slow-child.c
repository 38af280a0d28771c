/* Spawns programs until the file "go" exists. Each vfork child delays its exec until the parent has SIGSTOP pending. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

static int has_pending_sigstop(const char *status_path) {
  char text[4096] = "";
  int fd = open(status_path, O_RDONLY);
  char *pending = read(fd, text, sizeof text - 1) > 0 ? strstr(text, "ShdPnd:") : NULL;
  close(fd);
  return pending && strtoull(pending + 7, NULL, 16) & 1ull << (SIGSTOP - 1);
}

int main(void) {
  char status_path[64];
  int child_status = 0;
  snprintf(status_path, sizeof status_path, "/proc/%d/status", getpid());
  while (!child_status && access("go", F_OK) < 0) {
    if (vfork() == 0) {
      close(creat("ready", 0600));
      while (access("go", F_OK) < 0 && !has_pending_sigstop(status_path)) usleep(10000); /* sleeps because both must be polled */
      execlp("true", "true", (char *)NULL);
      _exit(127);
    }
    wait(&child_status);
  }
  return child_status != 0;
}
