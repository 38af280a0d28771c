/* Reads the job's processes and threads from /proc, which shows only them and this supervisor, PID 1. */
#define _GNU_SOURCE
#include "live.h"

#include <ctype.h>
#include <dirent.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

void read_proc_file(pid_t process, const char *name, char *text, size_t capacity) {
  char path[96];
  snprintf(path, sizeof path, "/proc/%d/%s", process, name);
  int fd = open(path, O_RDONLY | O_CLOEXEC);
  ssize_t size = fd < 0 ? 0 : read(fd, text, capacity - 1);
  if (fd >= 0) close(fd);
  text[size > 0 ? size : 0] = 0;
}

uint64_t status_number(pid_t thread, const char *field, int base) {
  char text[8192], label[32];
  snprintf(label, sizeof label, "\n%s:", field);
  read_proc_file(thread, "status", text, sizeof text);
  const char *line = strstr(text, label);
  return line ? strtoull(line + strlen(label), NULL, base) : 0;
}

char state_of(pid_t thread) {
  char text[512];
  read_proc_file(thread, "stat", text, sizeof text);
  char *name_end = strrchr(text, ')');
  return name_end && name_end[1] ? name_end[2] : 'X';
}

pid_t parent_of(pid_t process) { return (pid_t)status_number(process, "PPid", 10); }

int each_process(int (*action)(pid_t)) {
  DIR *proc = opendir("/proc");
  int sum = 0;
  for (struct dirent *entry; proc && (entry = readdir(proc));) {
    pid_t pid = atoi(entry->d_name);
    if (pid > 1) sum += action(pid);
  }
  if (proc) closedir(proc);
  return sum;
}

int each_thread_of(pid_t pid, int (*action)(pid_t)) {
  char path[64];
  snprintf(path, sizeof path, "/proc/%d/task", pid);
  DIR *threads = opendir(path);
  int sum = 0;
  for (struct dirent *entry; threads && (entry = readdir(threads));)
    if (isdigit((unsigned char)*entry->d_name)) sum += action(atoi(entry->d_name));
  if (threads) closedir(threads);
  return sum;
}

static int (*thread_action)(pid_t);

static int act_on_threads(pid_t pid) { return each_thread_of(pid, thread_action); }

int each_thread(int (*action)(pid_t)) {
  thread_action = action;
  return each_process(act_on_threads);
}
