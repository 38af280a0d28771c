/* The open files and memory mappings of all processes of a stopped job, read from /proc. */
#ifndef MOSEY_LIVE_SNAPSHOT_H
#define MOSEY_LIVE_SNAPSHOT_H

#include "util.h"

struct descriptor {
  pid_t pid;
  int fd;
  char *path; /* as /proc shows it, without " (deleted)" */
  bool is_deleted;
  struct stat file;
  int flags;
  int64_t position;
  bool holds_lock;
  bool has_descriptors_in_flight; /* a Unix socket with unreceived SCM_RIGHTS messages */
};

struct mapping {
  pid_t pid;
  uint64_t from, to, offset;
  int protection;
  bool is_shared;
  bool may_write; /* mprotect could make it writable */
  dev_t device;        /* as stat reports it, if the mapping is shared or its file is deleted */
  dev_t listed_device; /* as /proc/PID/maps shows it, which differs on Btrfs and overlays */
  ino_t inode;
  char *path; /* "" for anonymous memory; without " (deleted)" */
  bool is_deleted;
  bool has_private_pages; /* pages of a private file mapping that differ from the file */
  bool wipes_on_fork;
  bool is_special; /* droppable, or a stack that the kernel manages */
  bool is_locked, locks_on_fault, is_sealed, is_droppable;
  bool is_accounted, is_unreserved; /* it counts against the machine's memory, or never will (MAP_NORESERVE) */
  char unknown_flag[3];
  uint32_t advice; /* one bit for each lasting value of madvise */
};

struct snapshot {
  LIST(struct descriptor) descriptors;
  LIST(struct mapping) mappings; /* grouped by process */
  pid_t unreadable;              /* a process that hides its descriptors, or 0 */
};

/* A file as both stat and /proc/PID/maps identify it. */
struct file_number {
  const char *path;
  dev_t device, listed_device;
  ino_t inode;
};

struct file_numbers {
  struct file_number *items;
  size_t count;
};

/* Replaces the contents of the snapshot, which must be zeroed or filled. */
void snapshot_take(struct snapshot *snapshot);
void snapshot_free(struct snapshot *snapshot);

struct file_number number_of(const struct mapping *mapping);
/* Whether a mapping is private and has no file. Plain memory also excludes the special kinds. */
bool is_anonymous(const struct mapping *mapping);
bool is_plain_memory(const struct mapping *mapping);

/* Parses the line that starts an entry of maps or smaps. The path points into the line. */
bool parse_mapping(char *line, struct mapping *mapping);
/* Removes the suffix with which /proc marks a deleted file, and returns whether there was one. */
bool strip_deleted(char *path);
/* The path under /proc that opens the descriptor's file, even a deleted one. */
const char *descriptor_link(const struct descriptor *descriptor);
/* Returns a duplicate of another process's descriptor, or -1. */
int borrow_descriptor(pid_t pid, int fd);
/* Returns the mapping that contains an address, or NULL. */
const struct mapping *mapping_at(const struct snapshot *snapshot, pid_t pid, uint64_t address);
/* Returns the start of the first mapping with this path in a process, or 0. */
uint64_t find_mapping(pid_t pid, const char *path, uint64_t *size);

#endif
