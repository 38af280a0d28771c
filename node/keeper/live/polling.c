/* Handles the states of eventfd and epoll descriptors that CRIU does not preserve. The job is stopped. */
#define _GNU_SOURCE
#include "live.h"
#include "remote.h"
#include "snapshot.h"

#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

/* /proc shows the flag only from Linux 6.5. This adds 2 to the counter instead, of which a semaphore returns only 1. */
bool is_eventfd_semaphore(const struct descriptor *descriptor) {
  if (strcmp(descriptor->path, "anon_inode:[eventfd]") != 0) return false;
  char info[512];
  read_proc_file(descriptor->pid, format("fdinfo/%d", descriptor->fd), info, sizeof info);
  const char *count = strstr(info, "eventfd-count:");
  if (count && strtoull(strchr(count, ':') + 1, NULL, 16) > UINT64_MAX - 3) return true; /* The write would block. */
  eventfd_t value = 0, rest;
  int counter = borrow_descriptor(descriptor->pid, descriptor->fd);
  if (counter < 0) return false;
  if (eventfd_write(counter, 2) == 0) eventfd_read(counter, &value);
  if (value == 1) eventfd_read(counter, &rest);
  if (value > 2) eventfd_write(counter, value - 2);
  close(counter);
  return value == 1;
}

static bool is_disk_file(const struct snapshot *snapshot, pid_t pid, int fd) {
  EACH(descriptor, snapshot->descriptors) {
    if (descriptor->pid != pid || descriptor->fd != fd) continue;
    return S_ISREG(descriptor->file.st_mode) && *descriptor->path == '/' && !is_kernel_path(descriptor->path);
  }
  return false;
}

static void drop_files_of(const struct descriptor *epoll, const struct snapshot *snapshot) {
  LIST(int) files = {0};
  char line[256];
  FILE *info = fopen(format("/proc/%d/fdinfo/%d", epoll->pid, epoll->fd), "re");
  while (info && fgets(line, sizeof line, info)) {
    int fd;
    unsigned events;
    if (sscanf(line, "tfd: %d events: %x", &fd, &events) == 2 && (events & EPOLLET) && is_disk_file(snapshot, epoll->pid, fd)) *APPEND(files) = fd;
  }
  if (info) fclose(info);
  struct remote remote;
  if (files.count && remote_begin(&remote, epoll->pid)) {
    EACH(fd, files) REMOTE_CALL(&remote, SYS_epoll_ctl, epoll->fd, EPOLL_CTL_DEL, *fd);
    remote_end(&remote);
  }
  CLEAR(files);
}

/*
 * Go registers every file with epoll, which FUSE accepts and a local disk does not. A file is always ready, so a program
 * never waits for an edge-triggered entry. A level-triggered one stays, and the job then cannot return to its home.
 */
void epoll_drop_files(const struct snapshot *snapshot) {
  EACH(descriptor, snapshot->descriptors) {
    if (strcmp(descriptor->path, "anon_inode:[eventpoll]") == 0) drop_files_of(descriptor, snapshot);
  }
}
