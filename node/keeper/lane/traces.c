/* Observes the directories and the mount table that a lane's tasks share. Timestamps would be too coarse. */
#define _GNU_SOURCE
#include "../live/util.h"
#include "lane.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <unistd.h>

enum { NAME_CHANGES = IN_ATTRIB | IN_CREATE | IN_DELETE | IN_MOVE | IN_DELETE_SELF | IN_MOVE_SELF, ALL_CHANGES = NAME_CHANGES | IN_MODIFY | IN_CLOSE_WRITE };

static int events_fd = -1, mounts_fd = -1, temporary_watch = -1;
static const char *temporary;
static bool has_failed, has_traces;

static int add_watch(const char *directory, uint32_t changes) {
  if (events_fd < 0) events_fd = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
  int watch = inotify_add_watch(events_fd, directory, changes | IN_ONLYDIR | IN_DONT_FOLLOW);
  has_failed |= watch < 0;
  return watch;
}

static bool is_dot_entry(const struct dirent *entry) { return strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0; }

void traces_watch(const char *directory, const char *skipped) {
  add_watch(directory, ALL_CHANGES);
  DIR *entries = opendir(directory);
  has_failed |= !entries;
  for (struct dirent *entry; entries && (entry = readdir(entries));) {
    struct stat file;
    char *path = duplicate(format("%s/%s", directory, entry->d_name));
    if (!is_dot_entry(entry) && !(skipped && strcmp(path, skipped) == 0) && lstat(path, &file) == 0 && S_ISDIR(file.st_mode)) traces_watch(path, skipped);
    free(path);
  }
  if (entries) closedir(entries);
}

bool traces_begin(const struct lane *lane) {
  traces_watch(lane->directory, NULL);
  add_watch(lane->directory, NAME_CHANGES); /* the lane itself writes its results there */
  temporary = lane->temporary;
  if (temporary) temporary_watch = add_watch(temporary, ALL_CHANGES);
  mounts_fd = open("/proc/self/mountinfo", O_RDONLY | O_CLOEXEC);
  return !has_failed && mounts_fd >= 0;
}

static bool is_empty(const char *directory) {
  DIR *entries = opendir(directory);
  struct dirent *entry = NULL;
  while (entries && (entry = readdir(entries)) && is_dot_entry(entry)) continue;
  bool has_entry = entry != NULL;
  return entries && closedir(entries) == 0 && !has_entry;
}

/* An event without a name concerns the directory itself, or is the overflow of the queue. */
static bool has_lasting_changes(void) {
  _Alignas(struct inotify_event) char events[4096];
  for (ssize_t size; (size = read(events_fd, events, sizeof events)) > 0;)
    for (struct inotify_event *event = (void *)events; (char *)event < events + size; event = (void *)(event->name + event->len))
      if (event->wd != temporary_watch || event->len == 0) return true;
  return temporary && !is_empty(temporary);
}

bool traces_exist(void) {
  struct pollfd polled[] = {{events_fd, POLLIN, 0}, {mounts_fd, POLLPRI, 0}};
  if (!has_traces && poll(polled, LENGTH(polled), 0) != 0) has_traces = polled[1].revents || has_lasting_changes();
  return has_traces;
}

void traces_end(void) {
  close(events_fd);
  close(mounts_fd);
}
