/*
 * The relay copies srun's stdin to every task, and merges the tasks' output line by line. It is a separate process, so
 * that a slow reader delays neither signals nor MPI.
 *
 * Input is spooled to a file at the pace of the fastest task, because usually only one rank of an MPI program reads it.
 */
#define _GNU_SOURCE
#include "step.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

/* A longer line may be interrupted by the output of other tasks. */
enum { BUFFER_BYTES = 64 << 10 };

struct stream {
  int fd, task_fd; /* task_fd is -1 if fd leads to another node */
  bool is_input;
  off_t offset; /* input: the position in the spool */
  int destination;
  const char *label;
  char *buffer; /* output: an incomplete line */
  size_t size;
  bool is_mid_line;
};

static struct stream *streams;
static size_t stream_count;
static int source = -1, spool = -1, finish_fd = -1;
static off_t spool_size;
static bool is_unbuffered, has_lost_output;
static char chunk[2 * BUFFER_BYTES];

static void add_connection(struct stream stream) {
  fcntl(stream.fd, F_SETFL, O_NONBLOCK);
  streams = resize(streams, (stream_count + 1) * sizeof *streams);
  streams[stream_count++] = stream;
}

static int add_stream(struct stream stream) {
  int ends[2];
  open_pipe(ends);
  stream.fd = ends[stream.is_input];
  stream.task_fd = ends[!stream.is_input];
  add_connection(stream);
  return stream.task_fd;
}

void relay_add_node_input(int fd, int connection) {
  source = fd;
  add_connection((struct stream){.fd = connection, .task_fd = -1, .is_input = true});
}

/* The node's own relay has labelled the lines. */
void relay_add_node_output(int connection, int destination) {
  add_connection((struct stream){.fd = connection, .task_fd = -1, .destination = destination, .label = ""});
}

int relay_add_input(int fd) {
  source = fd;
  return add_stream((struct stream){.is_input = true});
}

int relay_add_output(int destination, const char *label) { return add_stream((struct stream){.destination = destination, .label = label}); }

static void close_stream(struct stream *stream) {
  if (stream->fd >= 0) close(stream->fd);
  stream->fd = -1;
}

/* Writes the first bytes of the buffer. Writes of up to PIPE_BUF bytes do not mix with those of other steps. */
static void write_lines(struct stream *stream, size_t size) {
  size_t pending = 0;
  bool is_written = true;
  for (size_t start = 0, length; start < size && is_written; start += length) {
    const char *line = stream->buffer + start, *newline = memchr(line, '\n', size - start);
    size_t label_length = stream->is_mid_line ? 0 : strlen(stream->label);
    length = newline ? (size_t)(newline - line) + 1 : size - start;
    if (pending + label_length + length > PIPE_BUF) {
      is_written = write_all(stream->destination, chunk, pending);
      pending = 0;
    }
    memcpy(mempcpy(chunk + pending, stream->label, label_length), line, length);
    pending += label_length + length;
    stream->is_mid_line = !newline;
  }
  stream->size -= size;
  memmove(stream->buffer, stream->buffer + size, stream->size);
  if (is_written && write_all(stream->destination, chunk, pending)) return;
  if (errno != EPIPE && errno != ECONNRESET && !has_lost_output) {
    fprintf(stderr, "srun: error: cannot write the tasks' output: %m\n");
    has_lost_output = true;
  }
  close_stream(stream);
}

static void read_output(struct stream *stream, bool has_finished) {
  if (!stream->buffer) stream->buffer = resize(NULL, BUFFER_BYTES);
  ssize_t received = read(stream->fd, stream->buffer + stream->size, BUFFER_BYTES - stream->size);
  if (received < 0 && !has_finished) return;
  if (received <= 0) {
    if (*stream->label && (stream->size || stream->is_mid_line)) stream->buffer[stream->size++] = '\n';
    write_lines(stream, stream->size);
    close_stream(stream);
    return;
  }
  stream->size += (size_t)received;
  const char *newline = memrchr(stream->buffer, '\n', stream->size);
  if (is_unbuffered || (!newline && stream->size == BUFFER_BYTES))
    write_lines(stream, stream->size);
  else if (newline)
    write_lines(stream, (size_t)(newline - stream->buffer) + 1);
}

/* Reuses the spool once every task has received all of it. */
static void rewind_spool(void) {
  for (size_t i = 0; i < stream_count; i++)
    if (streams[i].is_input && streams[i].fd >= 0 && streams[i].offset < spool_size) return;
  for (size_t i = 0; i < stream_count; i++) streams[i].offset = 0;
  spool_size = 0;
}

static void read_source(void) {
  ssize_t received = read(source, chunk, BUFFER_BYTES);
  if (received <= 0) {
    if (received == 0 || errno != EAGAIN) source = -1;
    return;
  }
  if (spool < 0) {
    char *name = format("%s/stdin-XXXXXX", variable_or("MOSEY_STEP_DIR", "/tmp"));
    spool = mkstemp(name);
    if (spool < 0 || unlink(name) < 0) fail("cannot create %s: %m", name);
  }
  rewind_spool();
  if (lseek(spool, spool_size, SEEK_SET) < 0 || !write_all(spool, chunk, (size_t)received))
    fail("cannot store stdin for the slower tasks: %m; use --input=0 if only the first task reads it");
  spool_size += received;
}

static void write_input(struct stream *stream) {
  off_t remaining = spool_size - stream->offset;
  ssize_t size = remaining ? pread(spool, chunk, remaining < BUFFER_BYTES ? (size_t)remaining : BUFFER_BYTES, stream->offset) : 0;
  if (size < 0) fail("cannot read the stored stdin: %m");
  ssize_t written = write(stream->fd, chunk, (size_t)size);
  if (written > 0)
    stream->offset += written;
  else if (written == 0 || errno != EAGAIN)
    close_stream(stream);
}

static _Noreturn void run(int finish) {
  struct pollfd *polled = allocate(stream_count + 2, sizeof *polled), *source_poll = polled + stream_count, *finish_poll = source_poll + 1;
  *finish_poll = (struct pollfd){.fd = finish, .events = POLLIN};
  while (!finish_poll->revents) {
    *source_poll = (struct pollfd){.fd = -1, .events = POLLIN};
    for (size_t i = 0; i < stream_count; i++) {
      struct stream *stream = &streams[i];
      bool needs_input = stream->is_input && stream->fd >= 0 && stream->offset == spool_size;
      if (needs_input && source < 0) close_stream(stream);
      if (needs_input) source_poll->fd = source;
      polled[i] = (struct pollfd){.fd = stream->fd, .events = !stream->is_input ? POLLIN : needs_input ? 0 : POLLOUT};
    }
    if (poll(polled, stream_count + 2, -1) < 0 && errno != EINTR) fail("poll: %m");
    for (size_t i = 0; i < stream_count; i++)
      if (polled[i].revents) streams[i].is_input ? write_input(&streams[i]) : read_output(&streams[i], false);
    if (source_poll->revents) read_source();
  }
  for (size_t i = 0; i < stream_count; i++)
    if (streams[i].task_fd < 0) fcntl(streams[i].fd, F_SETFL, 0); /* the end of the output may still be on the network */
  for (size_t i = 0; i < stream_count; i++)
    while (!streams[i].is_input && streams[i].fd >= 0) read_output(&streams[i], true);
  _exit(has_lost_output ? STATUS_FAILED : 0);
}

pid_t relay_start(const struct plan *plan) {
  int finish[2];
  if (stream_count == 0) return 0;
  is_unbuffered = plan->is_unbuffered || (plan->tasks == 1 && !plan->labels);
  open_pipe(finish);
  pid_t pid = fork_child();
  for (size_t i = 0; i < stream_count; i++) close(pid == 0 ? streams[i].task_fd : streams[i].fd);
  close(finish[pid == 0]);
  finish_fd = finish[1];
  if (pid > 0) return pid;
  prctl(PR_SET_NAME, HELPER_NAME);
  signal(SIGTTIN, SIG_IGN); /* a background step gets end of file instead of being stopped */
  run(finish[0]);
}

void relay_close_task_ends(void) {
  for (size_t i = 0; i < stream_count; i++) close(streams[i].task_fd);
}

void relay_finish(void) {
  if (finish_fd >= 0) close(finish_fd);
}
