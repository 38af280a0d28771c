/* Connects the tasks' standard streams. A stream goes through the relay only if it is labelled or shared by tasks. */
#define _GNU_SOURCE
#include "step.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* Replaces %s and %t, which may have a width, and %%. The planner has replaced all other placeholders. */
static char *expand(const char *pattern, long step, long rank) {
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
    fprintf(out, "%0*ld", width, *letter == 's' ? step : rank);
    pattern = letter;
  }
  fclose(out);
  return name;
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

/* Returns a descriptor from which one task can read all of the source. */
static int share_input(int source) {
  struct stat file;
  if (fstat(source, &file) < 0 || (S_ISCHR(file.st_mode) && !isatty(source))) return source;
  int copy = S_ISREG(file.st_mode) ? open(format("/proc/self/fd/%d", source), O_RDONLY | O_CLOEXEC) : -1;
  if (copy < 0) return relay_add_input(source);
  lseek(copy, lseek(source, 0, SEEK_CUR), SEEK_SET);
  return copy;
}

static bool is_merged_with_stdout(const struct plan *plan) {
  const struct redirection *out = &plan->streams[1], *err = &plan->streams[2];
  struct stat out_file, err_file;
  if (out->task != err->task) return false;
  if (out->file || err->file) return out->file && err->file && !strcmp(out->file, err->file);
  return fstat(1, &out_file) == 0 && fstat(2, &err_file) == 0 && out_file.st_dev == err_file.st_dev && out_file.st_ino == err_file.st_ino;
}

static void open_stream(const struct plan *plan, const struct step *step, struct task *tasks, int stream) {
  const struct redirection *redirection = &plan->streams[stream];
  const char *pattern = redirection->file;
  bool is_per_task = pattern && strcmp(expand(pattern, step->id, 0), expand(pattern, step->id, 1));
  bool is_shared = plan->tasks > 1 && redirection->task == ALL_TASKS && !is_per_task;
  int fd = stream, label_width = snprintf(NULL, 0, "%ld", plan->tasks - 1);
  for (long rank = 0; rank < plan->tasks; rank++) {
    int *result = &tasks[rank].streams[stream];
    if (pattern && (rank == 0 || is_per_task)) {
      const char *name = expand(pattern, step->id, rank);
      fd = stream == STDIN_FILENO ? open_file(name, O_RDONLY) : open_output(plan, name);
    }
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

void streams_open(const struct plan *plan, const struct step *step, struct task *tasks) {
  open_stream(plan, step, tasks, STDIN_FILENO);
  open_stream(plan, step, tasks, STDOUT_FILENO);
  /* Sharing a descriptor keeps the lines of a task's stdout and stderr in order. */
  if (is_merged_with_stdout(plan))
    for (long rank = 0; rank < plan->tasks; rank++) tasks[rank].streams[2] = tasks[rank].streams[1];
  else
    open_stream(plan, step, tasks, STDERR_FILENO);
}
