/* Growable buffers, framing over non-blocking descriptors, and small helpers. */
#define _GNU_SOURCE
#include "keeper.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum {
  READ_BYTES = 4 * (HEADER_BYTES + 1 + CHUNK_BYTES), /* four full frames of a stream */
  IDLE_CAPACITY_MAX = 512 * 1024,
};

size_t buffer_size(const struct buffer *buffer) { return buffer->end - buffer->start; }

uint8_t *buffer_reserve(struct buffer *buffer, size_t size) {
  if (buffer->capacity - buffer->end < size) {
    size_t buffered = buffer_size(buffer);
    if (buffer->start > 0) {
      memmove(buffer->bytes, buffer->bytes + buffer->start, buffered);
      buffer->start = 0;
      buffer->end = buffered;
    }
    if (buffer->capacity - buffered < size) {
      size_t capacity = buffer->capacity ? buffer->capacity : 4096;
      while (capacity - buffered < size) capacity *= 2;
      buffer->bytes = realloc(buffer->bytes, capacity);
      if (!buffer->bytes) {
        log_error("out of memory: cannot allocate a buffer of %zu bytes", capacity);
        /* Exiting is safe: the death of the keeper or of a warden kills its workloads. */
        _exit(4);
      }
      buffer->capacity = capacity;
    }
  }
  return buffer->bytes + buffer->end;
}

void buffer_append(struct buffer *buffer, const void *bytes, size_t size) {
  if (size == 0) return;
  memcpy(buffer_reserve(buffer, size), bytes, size);
  buffer->end += size;
}

void buffer_consume(struct buffer *buffer, size_t size) {
  buffer->start += size;
  if (buffer->start == buffer->end) {
    buffer->start = buffer->end = 0;
    if (buffer->capacity > IDLE_CAPACITY_MAX) buffer_free(buffer);
  }
}

void buffer_free(struct buffer *buffer) {
  free(buffer->bytes);
  *buffer = (struct buffer){0};
}

enum fill channel_fill(struct channel *channel) {
  uint8_t *space = buffer_reserve(&channel->in, READ_BYTES);
  ssize_t received = read(channel->in_fd, space, READ_BYTES);
  if (received > 0) {
    channel->in.end += (size_t)received;
    return FILL_DATA;
  }
  if (received < 0 && (errno == EAGAIN || errno == EINTR)) return FILL_AGAIN;
  return FILL_EOF;
}

int channel_next(struct channel *channel, struct frame *frame, size_t size_max) {
  size_t buffered = buffer_size(&channel->in);
  if (buffered < HEADER_BYTES) return 0;
  uint8_t *header = channel->in.bytes + channel->in.start;
  frame->size = get_u32(header);
  frame->type = header[4];
  frame->workload = get_u64(header + 5);
  if (frame->size > size_max) return -1;
  if (buffered < HEADER_BYTES + frame->size) return 0;
  frame->payload = header + HEADER_BYTES;
  return 1;
}

void channel_header(struct channel *channel, uint8_t type, uint64_t workload, size_t size) {
  uint8_t *header = buffer_reserve(&channel->out, HEADER_BYTES + size);
  put_u32(header, (uint32_t)size);
  header[4] = type;
  put_u64(header + 5, workload);
  channel->out.end += HEADER_BYTES;
}

void channel_send(struct channel *channel, uint8_t type, uint64_t workload, const void *payload, size_t size) {
  channel_header(channel, type, workload, size);
  buffer_append(&channel->out, payload, size);
}

bool channel_flush(struct channel *channel) {
  while (buffer_size(&channel->out) > 0) {
    ssize_t written = write(channel->out_fd, channel->out.bytes + channel->out.start, buffer_size(&channel->out));
    if (written < 0) {
      if (errno == EINTR) continue;
      return errno == EAGAIN;
    }
    buffer_consume(&channel->out, (size_t)written);
  }
  return true;
}

uint16_t get_u16(const uint8_t *bytes) { return (uint16_t)(bytes[0] << 8 | bytes[1]); }

uint32_t get_u32(const uint8_t *bytes) {
  return (uint32_t)bytes[0] << 24 | (uint32_t)bytes[1] << 16 | (uint32_t)bytes[2] << 8 | bytes[3];
}

uint64_t get_u64(const uint8_t *bytes) { return (uint64_t)get_u32(bytes) << 32 | get_u32(bytes + 4); }

void put_u32(uint8_t *bytes, uint32_t value) {
  bytes[0] = (uint8_t)(value >> 24);
  bytes[1] = (uint8_t)(value >> 16);
  bytes[2] = (uint8_t)(value >> 8);
  bytes[3] = (uint8_t)value;
}

void put_u64(uint8_t *bytes, uint64_t value) {
  put_u32(bytes, (uint32_t)(value >> 32));
  put_u32(bytes + 4, (uint32_t)value);
}

int64_t monotonic_ms(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

uint64_t boot_ns(void) {
  struct timespec now;
  clock_gettime(CLOCK_BOOTTIME, &now);
  return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

void set_nonblocking(int fd) { fcntl(fd, F_SETFL, fcntl(fd, F_GETFL) | O_NONBLOCK); }

void log_error(const char *format, ...) {
  char line[512];
  va_list arguments;
  va_start(arguments, format);
  int size = vsnprintf(line, sizeof line - 1, format, arguments);
  va_end(arguments);
  if (size < 0) return;
  if ((size_t)size > sizeof line - 2) size = sizeof line - 2;
  line[size] = '\n';
  /* A single write keeps the lines of different wardens from interleaving. */
  if (write(STDERR_FILENO, line, (size_t)size + 1) < 0) return;
}
