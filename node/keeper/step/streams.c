/* Connects the tasks' standard streams. A stream goes through the relay only if it is labelled, shared by tasks, or crosses nodes. */
#define _GNU_SOURCE
#include "step.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* Replaces %s, %t, %n and %N, which may have a width, and %%. The planner has replaced all other placeholders. */
static char *expand(const char *pattern, const struct step *step, long rank) {
  char *name, *letter;
  size_t size;
  FILE *out = open_memstream(&name, &size);
  if (!out) fail("out of memory");
  for (; *pattern; pattern++) {
    if (*pattern != '%' || *++pattern == '%') {
      fputc(*pattern, out);
      continue;
    }
    int width = (int)strtol(pattern, &letter, 10);
    if (*letter == 'N') fputs(step->local->name, out);
    else fprintf(out, "%0*ld", width, *letter == 's' ? step->id : *letter == 'n' ? step->local - step->shares : rank);
    pattern = letter;
  }
  fclose(out);
  return name;
}

static bool has_placeholder(const char *pattern, const char *letters) {
  for (; pattern && (pattern = strchr(pattern, '%')); pattern++) {
    pattern += 1 + strspn(pattern + 1, "0123456789");
    if (strchr(letters, *pattern)) return true;
  }
  return false;
}

static int open_file(const char *name, int flags) {
  int fd = open(name, flags | O_CLOEXEC, 0666);
  if (fd < 0) fail("cannot open %s: %m", name);
  return fd;
}

/* Reopening one of srun's own streams would truncate the file behind it. */
static int open_output(const struct plan *plan, const char *name) {
  if (!strcmp(name, "/dev/stdout")) return STDOUT_FILENO;
  if (!strcmp(name, "/dev/stderr")) return STDERR_FILENO;
  return open_file(name, O_WRONLY | O_CREAT | O_APPEND | (plan->appends ? 0 : O_TRUNC));
}

/* Returns a descriptor with its own position in a regular file, or else the source itself. */
static int reopen_input(int source) {
  struct stat file;
  int copy = fstat(source, &file) == 0 && S_ISREG(file.st_mode) ? open(format("/proc/self/fd/%d", source), O_RDONLY | O_CLOEXEC) : -1;
  if (copy >= 0) lseek(copy, lseek(source, 0, SEEK_CUR), SEEK_SET);
  return copy < 0 ? source : copy;
}

/* Returns a descriptor from which one task can read all of the source. */
static int share_input(int source) {
  struct stat file;
  if (fstat(source, &file) < 0 || (S_ISCHR(file.st_mode) && !isatty(source))) return source;
  int copy = reopen_input(source);
  return copy == source ? relay_add_input(source) : copy;
}

bool streams_are_merged(const struct plan *plan) {
  const struct redirection *out = &plan->streams[1], *err = &plan->streams[2];
  struct stat out_file, err_file;
  if (out->task != err->task) return false;
  if (out->file || err->file) return out->file && err->file && !strcmp(out->file, err->file);
  return fstat(1, &out_file) == 0 && fstat(2, &err_file) == 0 && out_file.st_dev == err_file.st_dev && out_file.st_ino == err_file.st_ino;
}

static int open_pattern(const struct plan *plan, const struct step *step, int stream, long rank) {
  const char *name = expand(plan->streams[stream].file, step, rank);
  return stream == STDIN_FILENO ? open_file(name, O_RDONLY) : open_output(plan, name);
}

/* Each node opens the files whose names depend on the node or task. srun opens the others. */
static bool is_on_node(const struct redirection *redirection) { return has_placeholder(redirection->file, "tnN"); }

static void connect_tasks(const struct plan *plan, const struct step *step, struct task *tasks, int stream, int fd) {
  const struct redirection *redirection = &plan->streams[stream];
  bool is_per_task = has_placeholder(redirection->file, "t");
  /* A task cannot be given a socket, because it could not open /dev/stdout. */
  bool is_shared = !is_per_task && (step->upstream >= 0 || (plan->tasks > 1 && redirection->task == ALL_TASKS));
  int label_width = snprintf(NULL, 0, "%ld", plan->tasks - 1);
  for (long local_rank = 0; local_rank < step->local->tasks; local_rank++) {
    long rank = step->local->ranks[local_rank];
    int *result = &tasks[rank].streams[stream];
    if (is_per_task || (is_on_node(redirection) && local_rank == 0)) fd = open_pattern(plan, step, stream, rank);
    if (redirection->task != ALL_TASKS && redirection->task != rank)
      *result = open_file("/dev/null", O_RDWR);
    else if (stream == STDIN_FILENO)
      *result = is_shared ? share_input(fd) : fd;
    else if (plan->labels || is_shared)
      *result = relay_add_output(fd, plan->labels ? format("%*ld: ", label_width, rank) : "");
    else
      *result = fd;
  }
}

static void connect_nodes(const struct plan *plan, const struct step *step, int stream, int fd) {
  const struct redirection *redirection = &plan->streams[stream];
  for (const struct share *share = step->shares; share < step->shares + step->share_count; share++) {
    if (share == step->local || !share->channels) continue;
    if (stream != STDIN_FILENO)
      relay_add_node_output(share->channels[stream], fd);
    else if (!is_on_node(redirection) && (redirection->task == ALL_TASKS || share_of(step, redirection->task) == share))
      relay_add_node_input(reopen_input(fd), share->channels[stream]);
  }
}

void streams_open(const struct plan *plan, const struct step *step, struct task *tasks) {
  bool is_merged = step->upstream >= 0 ? step->has_merged_output : streams_are_merged(plan);
  for (int stream = 0; stream < 3; stream++) {
    const struct redirection *redirection = &plan->streams[stream];
    int fd = stream;
    if (stream == STDERR_FILENO && is_merged) {
      /* Sharing a descriptor keeps the lines of a task's stdout and stderr in order. */
      for (long rank = 0; rank < plan->tasks; rank++) tasks[rank].streams[2] = tasks[rank].streams[1];
    } else {
      if (redirection->file && !is_on_node(redirection) && step->upstream < 0) fd = open_pattern(plan, step, stream, 0);
      if (step->local) connect_tasks(plan, step, tasks, stream, fd);
    }
    connect_nodes(plan, step, stream, fd);
  }
}
