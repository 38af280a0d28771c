/* Reads the job's processes and threads from /proc, which may also show all others of the machine. */
#define _GNU_SOURCE
#include "live.h"

#include <ctype.h>
#include <dirent.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { PID_LIMIT = 1 << 22 };

struct pids {
  pid_t *items;
  size_t count;
};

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

bool has_pid_namespace(void) { return getpid() == 1; }

bool is_in_job(pid_t process) {
  if (has_pid_namespace()) return process > 1;
  for (pid_t ancestor = parent_of(process); ancestor > 1; ancestor = parent_of(ancestor))
    if (ancestor == getpid()) return true;
  return false;
}

static void add_children(pid_t parent, struct pids *pids) {
  char path[64];
  snprintf(path, sizeof path, "/proc/%d/task", parent);
  DIR *threads = opendir(path);
  for (struct dirent *entry; threads && (entry = readdir(threads));) {
    snprintf(path, sizeof path, "/proc/%d/task/%d/children", parent, atoi(entry->d_name));
    FILE *children = *entry->d_name == '.' ? NULL : fopen(path, "re");
    for (pid_t child; children && fscanf(children, "%d", &child) == 1;) *APPEND(*pids) = child;
    if (children) fclose(children);
  }
  if (threads) closedir(threads);
}

/* The other children are orphans. The program has the next PID after the guard's, even if the counter has wrapped since. */
pid_t program_of(pid_t guard) {
  struct pids children = {0};
  pid_t program = 0;
  add_children(guard, &children);
  EACH(child, children) {
    if (!program || (*child - guard + PID_LIMIT) % PID_LIMIT < (program - guard + PID_LIMIT) % PID_LIMIT) program = *child;
  }
  CLEAR(children);
  return program;
}

/* The kernel's lists of children are exact only while no process forks or exits. */
static struct pids list_processes(void) {
  struct pids job = {0};
  add_children(getpid(), &job);
  for (size_t i = 0; i < job.count; i++) add_children(job.items[i], &job);
  return job;
}

int each_process(int (*action)(pid_t)) {
  struct pids job = list_processes();
  int sum = 0;
  EACH(pid, job) sum += action(*pid);
  CLEAR(job);
  return sum;
}

void each_process_deepest_first(void (*action)(pid_t)) {
  struct pids job = list_processes();
  for (size_t i = job.count; i-- > 0;) action(job.items[i]);
  CLEAR(job);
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
