/*
 * Preserves periodic timerfds that have expired and were not yet read. The kernel stops such a timer and counts the
 * missed ticks only when it is next read. CRIU saves it as disarmed, with a single tick.
 */
#define _GNU_SOURCE
#include "live.h"
#include "snapshot.h"

#include <dirent.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/timerfd.h>
#include <unistd.h>

#ifndef TFD_IOC_SET_TICKS
#define TFD_IOC_SET_TICKS _IOW('T', 0, uint64_t)
#endif

static const char TIMERFD[] = "anon_inode:[timerfd]";

void timerfds_prepare(const struct snapshot *snapshot) {
  EACH(descriptor, snapshot->descriptors) {
    int timer = strcmp(descriptor->path, TIMERFD) == 0 ? borrow_descriptor(descriptor->pid, descriptor->fd) : -1;
    if (timer < 0) continue;
    /* This makes the kernel count the missed ticks and restart the timer. */
    timerfd_gettime(timer, &(struct itimerspec){0});
    close(timer);
  }
}

static struct timespec time_after(const char *text, const char *label) {
  struct timespec time = {0};
  const char *cursor = strstr(text, label);
  if (cursor) sscanf(cursor + strlen(label), " (%ld, %ld)", &time.tv_sec, &time.tv_nsec);
  return time;
}

/* A timer may have expired once more before CRIU read it. */
static void rearm(pid_t pid, const char *fd) {
  char info[1024];
  read_proc_file(pid, format("fdinfo/%s", fd), info, sizeof info);
  const char *count = strstr(info, "ticks:");
  uint64_t ticks = count ? strtoull(count + strlen("ticks:"), NULL, 10) : 0;
  struct timespec period = time_after(info, "it_interval:");
  if (!ticks || nanos(time_after(info, "it_value:")) || !nanos(period)) return;
  int timer = borrow_descriptor(pid, atoi(fd));
  if (timer < 0) return;
  timerfd_settime(timer, 0, &(struct itimerspec){period, period}, NULL);
  ioctl(timer, TFD_IOC_SET_TICKS, &ticks);
  close(timer);
}

static int rearm_all(pid_t pid) {
  DIR *descriptors = opendir(format("/proc/%d/fd", pid));
  for (struct dirent *entry; descriptors && (entry = readdir(descriptors));) {
    char target[64] = "";
    if (readlinkat(dirfd(descriptors), entry->d_name, target, sizeof target - 1) > 0 && strcmp(target, TIMERFD) == 0) rearm(pid, entry->d_name);
  }
  if (descriptors) closedir(descriptors);
  return 0;
}

void timerfds_restore(void) { each_process(rearm_all); }
