#define _GNU_SOURCE
#include "snapshot.h"

#include "local_files.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/sysmacros.h>
#include <unistd.h>

/* The entries of VmFlags that a restore keeps, that CRIU or obstacles.c refuses, or that a program cannot notice. */
static const char KNOWN_FLAGS[] = " rd wr ex sh mr mw me ms gd pf dw lo lf io sr rr dc de ac nr ht wf dd sd mm hg nh mg um uw ui ss sl dp gu";

static struct snapshot *current;

bool strip_deleted(char *path) {
  static const char suffix[] = " (deleted)";
  size_t size = strlen(path), suffix_size = sizeof suffix - 1;
  struct stat file;
  if (size < suffix_size || strcmp(path + size - suffix_size, suffix) != 0 || lstat(path, &file) == 0) return false;
  path[size - suffix_size] = 0;
  return true;
}

static void add_descriptor(pid_t pid, int directory, const char *name) {
  char path[PATH_MAX], info[1024];
  struct stat file;
  ssize_t size = readlinkat(directory, name, path, sizeof path - 1);
  if (size <= 0 || fstatat(directory, name, &file, 0) < 0) return;
  path[size] = 0;
  read_proc_file(pid, format("fdinfo/%s", name), info, sizeof info);
  long long position = 0;
  unsigned flags = 0;
  sscanf(info, "pos: %lld flags: %o", &position, &flags);
  const char *in_flight = strstr(info, "\nscm_fds:");
  bool is_deleted = strip_deleted(path);
  *APPEND(current->descriptors) = (struct descriptor){
      .pid = pid,
      .fd = atoi(name),
      .path = duplicate(path),
      .is_deleted = is_deleted,
      .file = file,
      .flags = (int)flags,
      .position = position,
      .holds_lock = strstr(info, "\nlock:"),
      .has_descriptors_in_flight = in_flight && atoi(in_flight + strlen("\nscm_fds:")) > 0,
  };
}

bool parse_mapping(char *line, struct mapping *mapping) {
  char mode[5];
  unsigned major, minor;
  int path_offset = 0;
  if (sscanf(line, "%lx-%lx %4s %lx %x:%x %lu %n", &mapping->from, &mapping->to, mode, &mapping->offset, &major, &minor, &mapping->inode,
             &path_offset) < 7)
    return false;
  mapping->protection = (mode[0] == 'r' ? PROT_READ : 0) | (mode[1] == 'w' ? PROT_WRITE : 0) | (mode[2] == 'x' ? PROT_EXEC : 0);
  mapping->is_shared = mode[3] == 's';
  mapping->device = mapping->listed_device = makedev(major, minor);
  mapping->path = line + path_offset;
  mapping->path[strcspn(mapping->path, "\n")] = 0;
  return true;
}

static void parse_flags(const char *line, struct mapping *mapping) {
  static const char *const advice[] = {[MADV_RANDOM] = " rr",   [MADV_SEQUENTIAL] = " sr", [MADV_DONTFORK] = " dc", [MADV_MERGEABLE] = " mg",
                                       [MADV_HUGEPAGE] = " hg", [MADV_NOHUGEPAGE] = " nh", [MADV_DONTDUMP] = " dd"};
  mapping->may_write = strstr(line, " mw");
  mapping->wipes_on_fork = strstr(line, " wf");
  mapping->is_droppable = strstr(line, " dp");
  mapping->is_special = mapping->is_droppable || strstr(line, " gd") || strstr(line, " ss");
  mapping->is_locked = strstr(line, " lo");
  mapping->locks_on_fault = strstr(line, " lf");
  mapping->is_sealed = strstr(line, " sl");
  mapping->is_accounted = strstr(line, " ac");
  mapping->is_unreserved = strstr(line, " nr");
  for (const char *flag = strchr(line, ' '); flag && flag[1] > ' ' && flag[2]; flag = strchr(flag + 1, ' '))
    if (!memmem(KNOWN_FLAGS, sizeof KNOWN_FLAGS, flag, 3)) memcpy(mapping->unknown_flag, flag + 1, 2);
  for (size_t i = 0; i < LENGTH(advice); i++)
    if (advice[i] && strstr(line, advice[i])) mapping->advice |= 1U << i;
}

struct file_number number_of(const struct mapping *mapping) {
  return (struct file_number){mapping->path, mapping->device, mapping->listed_device, mapping->inode};
}

bool is_anonymous(const struct mapping *mapping) {
  const char *path = mapping->path;
  return !mapping->is_shared && (!*path || strcmp(path, "[heap]") == 0 || strcmp(path, "[stack]") == 0 || starts_with(path, "[anon:"));
}

bool is_plain_memory(const struct mapping *mapping) { return is_anonymous(mapping) && !mapping->is_special; }

/*
 * /proc/PID/maps names the whole file system, while stat gives each Btrfs subvolume its own device, and an overlay its
 * layer's. Inode numbers repeat among those, so mappings are compared with files by the numbers of stat.
 */
static void identify_like_stat(struct mapping *mapping) {
  char directory[PATH_MAX];
  struct stat file;
  if (*mapping->path != '/' || major(mapping->device) != 0 || !(mapping->is_shared || mapping->is_deleted)) return;
  EACH(descriptor, current->descriptors) {
    if (descriptor->file.st_ino != mapping->inode || strcmp(descriptor->path, mapping->path) != 0) continue;
    mapping->device = descriptor->file.st_dev;
    return;
  }
  const struct mount_entry *mount = mount_of(mapping->path);
  if (!mount->is_btrfs || mount->device != mapping->device) return;
  /* A file is in the subvolume of its directory, which may have been deleted too. */
  snprintf(directory, sizeof directory, "%s", mapping->path);
  do *strrchr(directory, '/') = 0;
  while (stat(*directory ? directory : "/", &file) < 0 && *directory);
  mapping->device = file.st_dev;
}

static void add_mappings(pid_t pid) {
  char *line = NULL;
  size_t capacity = 0;
  struct mapping *last = NULL;
  FILE *maps = fopen(format("/proc/%d/smaps", pid), "re");
  while (maps && getline(&line, &capacity, maps) > 0) {
    struct mapping mapping = {.pid = pid};
    bool is_detail = *line >= 'A' && *line <= 'Z';
    if (!is_detail && parse_mapping(line, &mapping)) {
      mapping.is_deleted = strip_deleted(mapping.path);
      mapping.path = duplicate(mapping.path);
      last = APPEND(current->mappings);
      *last = mapping;
    } else if (last && (starts_with(line, "Anonymous:") || starts_with(line, "Swap:"))) {
      last->has_private_pages |= atol(strchr(line, ':') + 1) > 0;
    } else if (last && starts_with(line, "VmFlags:")) {
      parse_flags(line, last);
    }
  }
  if (maps) fclose(maps);
  free(line);
}

static int add_process(pid_t pid) {
  if (state_of(pid) == 'Z') return 0;
  DIR *descriptors = opendir(format("/proc/%d/fd", pid));
  if (!descriptors) {
    current->unreadable = pid;
    return 0;
  }
  for (struct dirent *entry; (entry = readdir(descriptors));)
    if (*entry->d_name != '.') add_descriptor(pid, dirfd(descriptors), entry->d_name);
  closedir(descriptors);
  add_mappings(pid);
  return 0;
}

void snapshot_take(struct snapshot *snapshot) {
  snapshot_free(snapshot);
  current = snapshot;
  mount_table_read();
  each_process(add_process);
  EACH(mapping, snapshot->mappings) identify_like_stat(mapping);
  current = NULL;
}

void snapshot_free(struct snapshot *snapshot) {
  EACH(descriptor, snapshot->descriptors) free(descriptor->path);
  EACH(mapping, snapshot->mappings) free(mapping->path);
  CLEAR(snapshot->descriptors);
  CLEAR(snapshot->mappings);
  snapshot->unreadable = 0;
}

const char *descriptor_link(const struct descriptor *descriptor) { return format("/proc/%d/fd/%d", descriptor->pid, descriptor->fd); }

int borrow_descriptor(pid_t pid, int fd) {
  int process = (int)syscall(SYS_pidfd_open, pid, 0);
  if (process < 0) return -1;
  int borrowed = (int)syscall(SYS_pidfd_getfd, process, fd, 0);
  close(process);
  return borrowed;
}

const struct mapping *mapping_at(const struct snapshot *snapshot, pid_t pid, uint64_t address) {
  EACH(mapping, snapshot->mappings) {
    if (mapping->pid == pid && address >= mapping->from && address < mapping->to) return mapping;
  }
  return NULL;
}

uint64_t find_mapping(pid_t pid, const char *path, uint64_t *size) {
  char *line = NULL;
  size_t capacity = 0;
  struct mapping mapping;
  bool is_found = false;
  FILE *maps = fopen(format("/proc/%d/maps", pid), "re");
  while (maps && !is_found && getline(&line, &capacity, maps) > 0) is_found = parse_mapping(line, &mapping) && strcmp(mapping.path, path) == 0;
  if (maps) fclose(maps);
  free(line);
  if (is_found && size) *size = mapping.to - mapping.from;
  return is_found ? mapping.from : 0;
}
