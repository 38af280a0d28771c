/*
 * Finds the descendants of a process through the parent PIDs in /proc.
 *
 * A scan is not atomic: processes fork and exit while it runs. Two facts make it sufficient. First, a stopped process
 * cannot fork, so repeatedly stopping and rescanning terminates even if a program forks continuously. Second, the
 * nearest subreaper adopts orphans, so no live process can leave a warden's tree.
 *
 * A chain of processes that fork and exit faster than a scan is caught through adoption: each becomes a child of the
 * root, whose list of children can be read much faster than all of /proc.
 */
#define _GNU_SOURCE
#include "keeper.h"
#include "kill_stopped.h"

#include <ctype.h>
#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum {
  /* A process in uninterruptible sleep does not stop, so a freeze gives up on it after this many scans. */
  FREEZE_ROUNDS_MAX = 64,
  CHILD_LIST_PASSES = 8,
  /* PF_EXITING in the flags of /proc/PID/stat: the process runs no more user code. */
  FLAG_EXITING = 4,
};

static struct process *scanned;
static size_t scanned_capacity;

/* Parses /proc/PID/stat. The command name may contain any character, including ')'. */
static bool parse_stat(char *text, struct process *process) {
  char *rest = strrchr(text, ')');
  if (!rest) return false;
  int parent;
  unsigned flags;
  unsigned long long utime, stime;
  long long cutime, cstime, rss;
  int fields = sscanf(rest + 1,
                      " %c %d %*d %*d %*d %*d %u %*u %*u %*u %*u %llu %llu %lld %lld %*d %*d %d %*d %*u %*u %lld",
                      &process->state, &parent, &flags, &utime, &stime, &cutime, &cstime, &process->threads, &rss);
  if (fields != 9) return false;
  process->parent = parent;
  process->exiting = flags & FLAG_EXITING;
  process->cpu_ticks = utime + stime + (uint64_t)cutime + (uint64_t)cstime;
  process->rss_pages = rss > 0 ? (uint64_t)rss : 0;
  process->selected = false;
  process->depth = 0;
  process->is_step = strstr(text, " (" STEP_NAME_PREFIX);
  process->is_tool_server = strstr(text, " (mosey-tools) ");
  process->holds_job = strstr(text, " (mosd-live:hold)");
  process->is_live = process->holds_job || strstr(text, " (mosd-live)");
  return true;
}

static int compare_pids(const void *left, const void *right) {
  pid_t a = ((const struct process *)left)->pid, b = ((const struct process *)right)->pid;
  return (a > b) - (a < b);
}

static bool read_stat(int proc, const char *id, struct process *process) {
  char path[300], text[1024];
  snprintf(path, sizeof path, "%s/stat", id);
  int fd = openat(proc, path, O_RDONLY | O_CLOEXEC);
  if (fd < 0) return false;
  ssize_t size = read(fd, text, sizeof text - 1);
  close(fd);
  if (size <= 0) return false;
  text[size] = 0;
  process->pid = atoi(id);
  return parse_stat(text, process);
}

static bool is_dead(const struct process *process) { return process->state == 'Z' || process->state == 'X'; }

/* A process whose main thread has exited looks like a zombie, so its state is taken from a thread that still runs. */
static void read_surviving_thread(int proc, struct process *process) {
  char path[32];
  snprintf(path, sizeof path, "%d/task", process->pid);
  int fd = openat(proc, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0) return;
  DIR *threads = fdopendir(fd);
  if (!threads) {
    close(fd);
    return;
  }
  struct dirent *entry;
  while (is_dead(process) && (entry = readdir(threads))) {
    struct process thread;
    if (!isdigit((unsigned char)entry->d_name[0]) || !read_stat(fd, entry->d_name, &thread) || thread.exiting) continue;
    process->state = thread.state;
    process->exiting = false;
    process->rss_pages = thread.rss_pages;
  }
  closedir(threads);
}

uint32_t count_runnable_threads(const struct process *process) {
  if (process->threads <= 1) return process->state == 'R';
  char path[32];
  snprintf(path, sizeof path, "/proc/%d/task", process->pid);
  uint32_t count = 0;
  DIR *threads = opendir(path);
  for (struct dirent *entry; threads && (entry = readdir(threads));) {
    struct process thread;
    count += isdigit((unsigned char)entry->d_name[0]) && read_stat(dirfd(threads), entry->d_name, &thread) && thread.state == 'R';
  }
  if (threads) closedir(threads);
  return count;
}

static bool read_process(int proc, const char *id, struct process *process) {
  if (!read_stat(proc, id, process)) return false;
  if (is_dead(process) && process->threads > 1) read_surviving_thread(proc, process);
  return true;
}

size_t tree_scan(struct process **processes) {
  size_t count = 0;
  DIR *proc = opendir("/proc");
  if (!proc) {
    *processes = scanned;
    return 0;
  }
  struct dirent *entry;
  while ((entry = readdir(proc))) {
    if (!isdigit((unsigned char)entry->d_name[0])) continue;
    if (count == scanned_capacity) {
      size_t capacity = scanned_capacity ? scanned_capacity * 2 : 512;
      struct process *larger = realloc(scanned, capacity * sizeof *larger);
      if (!larger) break;
      scanned = larger;
      scanned_capacity = capacity;
    }
    if (read_process(dirfd(proc), entry->d_name, &scanned[count])) count++;
  }
  closedir(proc);
  qsort(scanned, count, sizeof *scanned, compare_pids);
  *processes = scanned;
  return count;
}

static bool contains(const pid_t *pids, size_t count, pid_t pid) {
  for (size_t i = 0; i < count; i++)
    if (pids[i] == pid) return true;
  return false;
}

size_t tree_select(struct process *processes, size_t count, pid_t root, const pid_t *excluded, size_t excluded_count) {
  size_t selected = 0;
  bool changed = true;
  /* One pass usually finds all, because children have higher PIDs than their parents unless PIDs have wrapped. */
  while (changed) {
    changed = false;
    for (size_t i = 0; i < count; i++) {
      struct process *process = &processes[i];
      if (process->selected || contains(excluded, excluded_count, process->pid)) continue;
      struct process key = {.pid = process->parent};
      bool is_descendant = process->parent == root;
      if (!is_descendant) {
        struct process *parent = bsearch(&key, processes, count, sizeof key, compare_pids);
        is_descendant = parent && parent->selected;
        if (is_descendant) process->depth = parent->depth + 1;
      }
      if (is_descendant) {
        process->selected = true;
        selected++;
        changed = true;
      }
    }
  }
  return selected;
}

static bool is_stopped_or_dead(const struct process *process) {
  return is_dead(process) || process->state == 'T' || process->state == 't';
}

/* Stops the children of root. On a kernel without the "children" file, only the full scan finds them. */
static void stop_children(pid_t root, const pid_t *excluded, size_t excluded_count) {
  char path[64], text[4096];
  snprintf(path, sizeof path, "/proc/%d/task/%d/children", root, root);
  int fd = open(path, O_RDONLY | O_CLOEXEC);
  if (fd < 0) return;
  ssize_t size = read(fd, text, sizeof text - 1);
  close(fd);
  if (size <= 0) return;
  text[size] = 0;
  /* Each complete PID is followed by a space, so a truncated one is skipped. */
  for (char *end, *from = text; (end = strchr(from, ' ')); from = end + 1) {
    pid_t child = atoi(from);
    if (child > 1 && !contains(excluded, excluded_count, child)) kill(child, SIGSTOP);
  }
}

/* The kernel assigns a signal to the main thread even if that is blocked, and the other threads would keep running. */
static void stop_process(const struct process *process) {
  kill(process->pid, SIGSTOP);
  if (process->state != 'D' || process->threads <= 1) return;
  char path[32];
  snprintf(path, sizeof path, "/proc/%d/task", process->pid);
  DIR *threads = opendir(path);
  for (struct dirent *entry; threads && (entry = readdir(threads));)
    if (isdigit((unsigned char)entry->d_name[0])) syscall(SYS_tgkill, process->pid, atoi(entry->d_name), SIGSTOP);
  if (threads) closedir(threads);
}

/* Stores the last scan in *processes and returns its length. */
static size_t freeze(pid_t root, const pid_t *excluded, size_t excluded_count, bool awaits_blocked, struct process **processes) {
  size_t count = 0;
  for (int round = 0; round < FREEZE_ROUNDS_MAX; round++) {
    for (int pass = 0; pass < CHILD_LIST_PASSES; pass++) stop_children(root, excluded, excluded_count);
    count = tree_scan(processes);
    tree_select(*processes, count, root, excluded, excluded_count);
    size_t running = 0;
    for (size_t i = 0; i < count; i++) {
      struct process *process = &(*processes)[i];
      if (!process->selected || is_stopped_or_dead(process)) continue;
      stop_process(process);
      running += awaits_blocked || process->state != 'D';
    }
    if (running == 0) break;
    /* A stop takes effect when the process next leaves the kernel. */
    struct timespec pause = {.tv_nsec = 200000};
    if (round > 0) nanosleep(&pause, NULL);
  }
  return count;
}

uint32_t tree_count_children(pid_t root, pid_t excluded, bool *busy) {
  struct process *processes;
  size_t count = tree_scan(&processes);
  uint32_t children = 0;
  *busy = false;
  for (size_t i = 0; i < count; i++) {
    struct process *process = &processes[i];
    if (process->parent != root || process->pid == excluded || process->is_tool_server || is_dead(process)) continue;
    *busy |= process->exiting || process->state == 'R' || process->state == 'D';
    children += !process->exiting;
  }
  return children;
}

bool tree_has_step(pid_t root) {
  struct process *processes;
  size_t count = tree_scan(&processes);
  tree_select(processes, count, root, NULL, 0);
  for (size_t i = 0; i < count; i++)
    if (processes[i].selected && processes[i].is_step && !is_dead(&processes[i])) return true;
  return false;
}

bool is_exiting(pid_t pid) {
  char id[32];
  struct process process;
  int proc = open("/proc", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (proc < 0) return false;
  snprintf(id, sizeof id, "%d", pid);
  bool exiting = !read_process(proc, id, &process) || is_dead(&process) || process.exiting;
  close(proc);
  return exiting;
}

static struct process *parent_in(struct process *processes, size_t count, const struct process *child) {
  struct process key = {.pid = child ? child->parent : 0};
  return bsearch(&key, processes, count, sizeof key, compare_pids);
}

/* The supervisor's children have its name until they exec. */
static bool is_live_helper(struct process *processes, size_t count, const struct process *process) {
  if (!process->selected || !process->is_live) return false;
  struct process *grandparent = parent_in(processes, count, parent_in(processes, count, process));
  return !grandparent || !grandparent->selected || !grandparent->is_live;
}

/*
 * Selects the descendants that may be stopped and continued. Either signal can kill a process that CRIU is working on.
 * Such a job cannot run until its supervisor does, so only the helpers are selected. Returns true in that case.
 */
static bool select_stoppable(struct process *processes, size_t count, pid_t root, pid_t excluded) {
  bool is_held = false;
  tree_select(processes, count, root, &excluded, 1);
  for (size_t i = 0; i < count; i++) is_held |= processes[i].holds_job && is_live_helper(processes, count, &processes[i]);
  for (size_t i = 0; is_held && i < count; i++) processes[i].selected = is_live_helper(processes, count, &processes[i]);
  return is_held;
}

/* Keeps a live job's supervisor from stopping or resuming the job. Returns whether it holds the job. */
static bool stop_live_helpers(pid_t root) {
  for (int round = 0;; round++) {
    struct process *processes;
    size_t count = tree_scan(&processes), running = 0;
    bool is_held = select_stoppable(processes, count, root, 0);
    for (size_t i = 0; i < count; i++) {
      if (!is_live_helper(processes, count, &processes[i]) || is_stopped_or_dead(&processes[i])) continue;
      kill(processes[i].pid, SIGSTOP);
      running++;
    }
    /* A process with a pending SIGSTOP runs no more code, so the second scan has the final names. */
    if (running == 0 || round > 0) return is_held;
  }
}

void tree_freeze(pid_t root, const pid_t *excluded, size_t excluded_count) {
  struct process *processes;
  if (!stop_live_helpers(root)) freeze(root, excluded, excluded_count, true, &processes);
}

static int compare_deepest_first(const void *left, const void *right) {
  return ((const struct process *)right)->depth - ((const struct process *)left)->depth;
}

size_t tree_kill(pid_t root, const pid_t *excluded, size_t excluded_count) {
  struct process *processes;
  /* Waiting for a process that is blocked on its home's files would delay the kill beyond the lease's margin. */
  size_t count = freeze(root, excluded, excluded_count, false, &processes), alive = 0;
  if (count > 0) qsort(processes, count, sizeof *processes, compare_deepest_first);
  for (size_t i = 0; i < count; i++) {
    if (!processes[i].selected || is_dead(&processes[i])) continue;
    kill_stopped(processes[i].pid);
    alive++;
  }
  return alive;
}

void tree_stop(pid_t root, pid_t excluded) {
  struct process *processes;
  size_t count = tree_scan(&processes);
  select_stoppable(processes, count, root, excluded);
  for (size_t i = 0; i < count; i++)
    if (processes[i].selected && !is_stopped_or_dead(&processes[i])) stop_process(&processes[i]);
}

pid_t *tree_list_stopped(pid_t root, size_t *stopped_count) {
  stop_live_helpers(root);
  struct process *processes;
  size_t count = tree_scan(&processes);
  pid_t *pids = calloc(tree_select(processes, count, root, NULL, 0), sizeof *pids);
  *stopped_count = 0;
  for (size_t i = 0; pids && i < count; i++)
    if (processes[i].selected && processes[i].state == 'T' && !processes[i].is_live) pids[(*stopped_count)++] = processes[i].pid;
  return pids;
}

/* Children usually resume first, so that a shell with job control does not find its foreground job stopped. */
void tree_resume(pid_t root, const pid_t *excluded, size_t excluded_count) {
  struct process *processes;
  size_t count = tree_scan(&processes);
  select_stoppable(processes, count, root, 0);
  for (size_t i = count; i-- > 0;)
    if (processes[i].selected && !contains(excluded, excluded_count, processes[i].pid)) kill(processes[i].pid, SIGCONT);
}

void tree_signal(pid_t root, int number) {
  struct process *processes;
  size_t count = tree_scan(&processes);
  tree_select(processes, count, root, NULL, 0);
  for (size_t i = 0; i < count; i++)
    if (processes[i].selected && !is_dead(&processes[i])) kill(processes[i].pid, number);
}
