/*
 * Each object is a sealed memory file, named after its key. The slots of one command on one host find each other's files in
 * /proc, so an object is sent and stored once per host, and disappears with the last slot that uses it.
 */
#define _GNU_SOURCE
#include "copy.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>

/* glibc 2.17 lacks these. */
enum { MEMFD_CREATE = 319, MEMFD_FLAGS = 3, ADD_SEALS = 1033, GET_SEALS = 1034, ALL_SEALS = 15 };
enum { NAME_BYTES = 2 * KEY_BYTES + 1, LOCK_WAIT_MICROS_MAX = 120 * MICROS_PER_SECOND };

static const char PREFIX[] = "/memfd:mosey-";

struct entry {
  char name[NAME_BYTES];
  int file;
};

/* Sorted by name. */
static LIST(struct entry) entries;
static uint8_t run[KEY_BYTES];

/* The name includes the command's identity, because a key that is made of inode numbers is unique only on its home. */
static struct entry entry_for(const struct object *object) {
  struct entry entry = {.file = -1};
  uint8_t name[KEY_BYTES];
  for (size_t i = 0; i < KEY_BYTES; i++) name[i] = object->key[i] ^ run[i];
  format_hex(name, sizeof name, entry.name);
  return entry;
}

static int compare_names(const void *one, const void *other) { return strncmp(one, other, NAME_BYTES - 1); }

static struct entry *find(const char *name) { return entries.count ? bsearch(name, entries.items, entries.count, sizeof *entries.items, compare_names) : NULL; }

void cache_keep_only(const struct object *objects, size_t count) {
  bool *is_needed = allocate(entries.count);
  size_t kept = 0;
  for (size_t i = 0; i < count; i++) {
    const struct entry *entry = find(entry_for(&objects[i]).name);
    if (entry) is_needed[entry - entries.items] = true;
  }
  for (size_t i = 0; i < entries.count; i++) {
    if (is_needed[i] && entries.items[i].file >= 0) entries.items[kept++] = entries.items[i];
    else if (entries.items[i].file >= 0) close(entries.items[i].file);
  }
  entries.count = kept;
  free(is_needed);
}

static void borrow_from(pid_t slot) {
  char path[64], target[sizeof PREFIX + NAME_BYTES];
  snprintf(path, sizeof path, "/proc/%d/fd", slot);
  DIR *files = opendir(path);
  for (struct dirent *file; files && (file = readdir(files));) {
    if (readlinkat(dirfd(files), file->d_name, target, sizeof target) != sizeof target || !has_prefix(target, PREFIX)) continue;
    struct entry *entry = find(target + strlen(PREFIX));
    if (!entry || entry->file >= 0) continue;
    /* The other slot may have reused the descriptor meanwhile, so the open file is checked again. */
    int own = openat(dirfd(files), file->d_name, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    struct stat status;
    snprintf(path, sizeof path, "/proc/self/fd/%d", own);
    if (readlink(path, target, sizeof target) == sizeof target && has_prefix(target, PREFIX) && compare_names(target + strlen(PREFIX), entry->name) == 0 &&
        stat_file(own, &status) && status.st_uid == geteuid() && (fcntl(own, GET_SEALS) & ALL_SEALS) == ALL_SEALS)
      entry->file = own;
    else if (own >= 0) close(own);
  }
  if (files) closedir(files);
}

static void borrow_from_other_slots(void) {
  char own[32], name[32];
  proc_read(getpid(), "comm", own, sizeof own);
  DIR *processes = opendir("/proc");
  for (struct dirent *entry; processes && (entry = readdir(processes));) {
    pid_t process = (pid_t)strtol(entry->d_name, NULL, 10);
    if (process && process != getpid() && strcmp(proc_read(process, "comm", name, sizeof name), own) == 0) borrow_from(process);
  }
  if (processes) closedir(processes);
}

/* Slots that start together take turns, or each would fetch everything. The lock is a socket's name, so it ends with its holder. */
static int take_turn(struct copy *copy) {
  struct sockaddr_un address = {.sun_family = AF_UNIX};
  int lock = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  snprintf(address.sun_path + 1, sizeof address.sun_path - 1, "mosey-spread-%s", entry_for(&(struct object){0}).name);
  for (int64_t end = now_micros() + LOCK_WAIT_MICROS_MAX; bind(lock, (struct sockaddr *)&address, sizeof address) < 0 && errno == EADDRINUSE;) {
    if (copy->is_dropped || now_micros() > end) break;
    await_tick();
    channel_check(copy);
  }
  return lock;
}

static int fetch(struct copy *copy, const struct entry *entry, uint64_t index, uint64_t size) {
  char name[sizeof PREFIX + NAME_BYTES];
  snprintf(name, sizeof name, "%s%s", strchr(PREFIX, ':') + 1, entry->name);
  int file = (int)syscall(MEMFD_CREATE, name, MEMFD_FLAGS);
  struct link *link = copy->link;
  bool is_written = true;
  enum frame_kind kind;
  link_send(link, FRAME_FETCH, &index, sizeof index);
  for (; (kind = channel_receive(copy)) == FRAME_DATA && link->in.count <= size; size -= link->in.count) is_written &= write_all(file, link->in.items, link->in.count);
  copy->is_dropped |= kind != FRAME_END;
  if (!copy->is_dropped && is_written && !size && ((struct end *)link->in.items)->is_complete && fcntl(file, ADD_SEALS, ALL_SEALS) == 0) return file;
  if (file >= 0) close(file);
  return -1;
}

/* Adds an entry without a file for each new object. Returns whether any lacks its file. */
static bool add_entries(const struct object *objects, size_t count) {
  size_t kept = 0;
  bool is_missing = false;
  for (size_t i = 0; i < count; i++) *APPEND(entries) = entry_for(&objects[i]);
  if (entries.count) qsort(entries.items, entries.count, sizeof *entries.items, compare_names);
  EACH(entry, entries) {
    if (kept && compare_names(entry, &entries.items[kept - 1]) == 0) entries.items[kept - 1].file = MAX(entry->file, entries.items[kept - 1].file);
    else entries.items[kept++] = *entry;
  }
  entries.count = kept;
  EACH(entry, entries) is_missing |= entry->file < 0;
  return is_missing;
}

bool cache_obtain(struct copy *copy, const struct object *objects, size_t first_index, size_t count) {
  memcpy(run, copy->visit.run, sizeof run);
  int lock = add_entries(objects, count) ? take_turn(copy) : -1;
  bool is_complete = true;
  if (lock >= 0) borrow_from_other_slots();
  while (copy->files.count < first_index + count) *APPEND(copy->files) = -1;
  for (size_t i = 0; i < count && is_complete; i++) {
    struct entry *entry = find(entry_for(&objects[i]).name);
    if (entry->file < 0 && !copy->is_dropped) entry->file = fetch(copy, entry, first_index + i, objects[i].size);
    copy->files.items[first_index + i] = entry->file;
    copy->object_bytes += objects[i].size;
    is_complete = entry->file >= 0;
  }
  if (lock >= 0) close(lock);
  return is_complete;
}
