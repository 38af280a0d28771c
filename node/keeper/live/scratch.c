/*
 * Finds files on the machine's own disks that a job has written and closed, and may open again. These stay on the machine.
 *
 * Without privileges, Linux does not show which process wrote a file. A file counts as the job's if it belongs to the job's user,
 * has changed since the job started, and either its path or name (names.c) is in the job's memory, or it is in a temporary directory
 * and its name has one of the job's process ids. The job then resumes only where that file is. The unchanged files that the search
 * finds are inputs, which go to host_files.c.
 */
#define _GNU_SOURCE
#include "live.h"
#include "remote.h"
#include "snapshot.h"

#include <dirent.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <mntent.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

/* Bounds the downtime. Paths live in heaps and stacks, not in large arrays. */
enum { MAPPING_BYTES_MAX = 16 << 20, SCANNED_BYTES_MAX = 64 << 20, CHUNK_PAGES = 64, LOOKUPS_MAX = 20000 };

static const char *const SYSTEM_DIRECTORIES[] = {"/bin", "/etc", "/lib", "/lib64", "/proc", "/run", "/sbin", "/sys", "/usr"};
/* FileSystemKindTest compares this with the types that may stall, which also include "fuse.*". */
static const char *const NETWORK_TYPES[] = {
    "9p", "acfs", "afs", "autofs", "beegfs", "ceph", "cifs", "coda", "davfs", "fuse", "gfs2", "glusterfs", "gpfs", "lustre",
    "ncp", "ncpfs", "nfs", "nfs3", "nfs4", "ocfs2", "orangefs", "prl_fs", "pvfs2", "smb", "smb2", "smb3", "smbfs", "sshfs",
    "vboxsf", "virtiofs"};
static const char *const SESSION_VARIABLES[] = {"ICEAUTHORITY", "KRB5CCNAME", "XAUTHORITY"};
static const uint64_t PRESENT_OR_SWAPPED = 3ull << 62;

struct scratch_file {
  char *path;
  ino_t inode;
  int64_t created_ns; /* 0: unknown. Inode numbers alone can be equal on two machines. */
};

static struct strings roots;   /* the entries of "/" under which a job may write */
static struct strings ignored; /* directories that every host sees, or that belong to Mosey */
static struct strings inherited; /* the paths in the job's first environment, which it need not ever use */
static struct strings session_files; /* those of them that belong to a login on this machine */
static LIST(struct scratch_file) found;
static int64_t started_ns;
static int lookups;

static bool is_recent(const char *path, struct stat *file) {
  return lstat(path, file) == 0 && file->st_uid == getuid() && nanos(file->st_ctim) >= started_ns;
}

static int64_t created_ns(const char *path) {
  struct statx file;
  if (statx(AT_FDCWD, path, AT_SYMLINK_NOFOLLOW, STATX_BTIME, &file) < 0 || !(file.stx_mask & STATX_BTIME)) return 0;
  return file.stx_btime.tv_sec * NANOS_PER_SECOND + file.stx_btime.tv_nsec;
}

static bool is_ignored(const char *path) {
  return is_below_any(path, &ignored) || is_private_path(path) || (is_below(path, "/dev") && !is_below(path, SHM_DIR)) ||
         starts_with(path, "/tmp/hsperfdata_") || starts_with(path, "/tmp/mosey-mount-");
}

static void ignore(const char *directory) {
  if (directory && *directory == '/' && directory[1]) *APPEND(ignored) = duplicate(directory);
}

static bool may_stall(const char *type) {
  for (size_t i = 0; i < LENGTH(NETWORK_TYPES); i++)
    if (strcmp(type, NETWORK_TYPES[i]) == 0) return true;
  return starts_with(type, "fuse.");
}

/* The mount table identifies network file systems without an access, which could hang. */
static void ignore_network_mounts(void) {
  FILE *table = setmntent("/proc/self/mounts", "re");
  for (struct mntent *entry; table && (entry = getmntent(table));)
    if (may_stall(entry->mnt_type)) ignore(entry->mnt_dir);
  if (table) endmntent(table);
}

static void list_roots(const struct options *options) {
  for (size_t i = 0; i < LENGTH(SYSTEM_DIRECTORIES); i++) ignore(SYSTEM_DIRECTORIES[i]);
  EACH(directory, options->portable_directories) ignore(*directory);
  ignore(getenv("HOME"));
  if (options->directory && strcmp(options->directory, TMP_DIR) != 0 && strcmp(options->directory, SHM_DIR) != 0) ignore(options->directory);
  ignore(format(HOST_CACHE_DIR, options->host_user));
  ignore_network_mounts();
  strings_add(&roots, TMP_DIR "/");
  strings_add(&roots, SHM_DIR "/");
  DIR *entries = opendir("/");
  for (struct dirent *entry; entries && (entry = readdir(entries));) {
    const char *path = format("/%s/", entry->d_name);
    if (*entry->d_name != '.' && !is_ignored(path)) strings_add(&roots, path);
  }
  if (entries) closedir(entries);
}

static bool contains_any(const char *directory, const struct strings *paths) {
  EACH(path, *paths) {
    if (is_below(*path, directory)) return true;
  }
  return false;
}

/* Such a directory changes whenever another program creates an entry in it. */
static bool is_common_directory(const char *path) {
  return contains_any(path, &ignored) || contains_any(path, &inherited) || !strchr(path + 1, '/') || strcmp(path, "/var/tmp") == 0 ||
         strcmp(path, SHM_DIR) == 0;
}

static bool is_found(const char *path) {
  EACH(known, found) {
    if (strcmp(known->path, path) == 0) return true;
  }
  return false;
}

static void add_found(const char *path, ino_t inode) {
  if (found.count < NOTED_PATHS_MAX && !is_found(path)) *APPEND(found) = (struct scratch_file){duplicate(path), inode, created_ns(path)};
}

/* A migrated job gets an empty $TMPDIR, because the host's would have files named after other jobs' PIDs. */
static bool leads_to_temporary_directory(const char *path) {
  const char *entry = scratch_entry_of(path), *temporary = getenv("TMPDIR");
  return entry && temporary && is_below(temporary, entry);
}

static void check_path(const char *path) {
  char resolved[PATH_MAX];
  struct stat file = {0};
  if (is_ignored(path) || ++lookups > LOOKUPS_MAX) return;
  bool has_changed = is_recent(path, &file);
  if (!leads_to_temporary_directory(path)) host_files_add(path);
  if (!file.st_mode || S_ISSOCK(file.st_mode) || !(has_changed || scratch_entry_of(path)) || !realpath(path, resolved) || is_ignored(resolved)) return;
  if (!S_ISREG(file.st_mode) && is_common_directory(resolved)) return;
  if (has_changed) add_found(path, file.st_ino);
  if (has_changed) host_files_add(path);
  else if (!contains_any(resolved, &session_files)) host_files_require(path);
}

/* Matches the shell's "{a,b}" and "{1..9}". */
static bool is_brace_expansion(const char *brace) {
  size_t size = strcspn(brace, "}");
  return memchr(brace, ',', size) || memmem(brace, size, "..", 2);
}

/* A pattern stands for its directory, or in /tmp and /dev/shm for the entries that match more than a wildcard. */
static void check_pattern(char *path, const char *wildcard) {
  char *slash = memrchr(path, '/', (size_t)(wildcard - path)), *name = slash + 1;
  *slash = 0;
  name[strcspn(name, "/")] = 0;
  /* A format string such as "/tmp/part{task}" is not a pattern: as one, it would match the files of other jobs. */
  char *brace = strchr(name, '{');
  if (brace && is_brace_expansion(brace)) brace[0] = '*', brace[1] = 0;
  if (strcmp(path, TMP_DIR) != 0 && strcmp(path, SHM_DIR) != 0) {
    if (*path) check_path(path);
    return;
  }
  DIR *entries = name[strspn(name, "*?.")] ? opendir(path) : NULL;
  for (struct dirent *entry; entries && (entry = readdir(entries));) {
    char match[PATH_MAX];
    if (fnmatch(name, entry->d_name, FNM_PERIOD) == 0 && snprintf(match, sizeof match, "%s/%s", path, entry->d_name) < PATH_MAX) check_path(match);
  }
  if (entries) closedir(entries);
}

static void check_candidate(const char *start, const char *end) {
  char path[PATH_MAX];
  size_t size = 0;
  while (start + size < end && size < sizeof path - 1 && (unsigned char)start[size] > ' ' && !strchr("\"':;", start[size])) size++;
  memcpy(path, start, size);
  path[size] = 0;
  check_path(path);
  const char *wildcard = strpbrk(path, "*?[{");
  if (wildcard && lookups < LOOKUPS_MAX) check_pattern(path, wildcard);
}

/* "/data/tmp/x" does not name "/tmp/x". free() overwrites the start of a string, and leaves the task directory's suffix. */
static bool continues_path(const char *text, const char *slash) {
  const char *start = slash, *suffix = layout.kind == SANDBOX ? layout.task_dir : layout.task_dir + strlen(TASK_DIR_PREFIX);
  if ((size_t)(slash - text) >= strlen(suffix) && memcmp(slash - strlen(suffix), suffix, strlen(suffix)) == 0) return true;
  while (start > text && is_name_byte(start[-1])) start--;
  return start < slash && start > text && start[-1] == '/';
}

static void scan_text(const char *text, size_t size, size_t frame_bytes) {
  const char *end = text + size;
  names_scan(text, size, frame_bytes, check_path);
  for (const char *cursor = text; (cursor = memchr(cursor, '/', (size_t)(end - cursor))) && cursor + 1 < end; cursor++) {
    EACH(root, roots) {
      if (cursor[1] == (*root)[1] && strlen(*root) < (size_t)(end - cursor) && memcmp(cursor, *root, strlen(*root)) == 0 && !continues_path(text, cursor))
        check_candidate(cursor, end);
    }
  }
}

/* On the main stack, the frames lie below the arguments and the environment. Returns 0 for other mappings. */
static uint64_t end_of_frames(const struct mapping *mapping) {
  enum { ARG_START_FIELD = 48, NAME_FIELD = 2 };
  char text[1024];
  if (strcmp(mapping->path, "[stack]") != 0) return 0;
  read_proc_file(mapping->pid, "stat", text, sizeof text);
  const char *field = strrchr(text, ')');
  for (int number = NAME_FIELD; field && number < ARG_START_FIELD; number++) field = strchr(field + 1, ' ');
  return field ? strtoull(field, NULL, 10) : 0;
}

/* Reads only pages that are in use. Touching the others would add them to the image. */
static size_t scan_mapping(const struct mapping *mapping, int pagemap) {
  static char text[CHUNK_PAGES * PAGE];
  uint64_t entries[CHUNK_PAGES], frames_end = end_of_frames(mapping);
  size_t scanned = 0;
  for (uint64_t chunk = mapping->from; chunk < mapping->to; chunk += sizeof text) {
    size_t pages = mapping->to - chunk < sizeof text ? (mapping->to - chunk) / PAGE : CHUNK_PAGES;
    if (pread(pagemap, entries, pages * sizeof *entries, (off_t)(chunk / PAGE * sizeof *entries)) != (ssize_t)(pages * sizeof *entries)) break;
    for (size_t first = 0, last; first < pages; first = last + 1) {
      for (last = first; last < pages && entries[last] & PRESENT_OR_SWAPPED;) last++;
      size_t size = (last - first) * PAGE;
      uint64_t start = chunk + first * PAGE;
      if (size && read_memory(mapping->pid, start, text, size)) scan_text(text, size, frames_end > start ? frames_end - start : 0);
      scanned += size;
    }
  }
  return scanned;
}

/* A shell builds a name such as /tmp/part.$$ again for each command, so the path is not in its memory. */
static bool is_named_after_process(const char *path, const struct snapshot *snapshot) {
  char *rest;
  for (const char *cursor = path; (cursor = strpbrk(cursor, "0123456789")); cursor = rest) {
    long number = strtol(cursor, &rest, 10);
    EACH(mapping, snapshot->mappings) {
      if (mapping->pid == number) return true;
    }
  }
  return false;
}

static void clear_found(void) {
  EACH(file, found) free(file->path);
  CLEAR(found);
}

/* Which entries of a directory names.c looks for. */
enum search { NO_ENTRIES, RECENT_ENTRIES, ALL_ENTRIES, RELATIVE_PATHS };

static void check_names(const char *parent, enum search search, const char *variable, const struct snapshot *snapshot) {
  char path[PATH_MAX];
  struct stat file;
  DIR *entries = is_ignored(parent) ? NULL : opendir(parent);
  int count = 0;
  for (struct dirent *entry; entries && (entry = readdir(entries));) {
    snprintf(path, sizeof path, "%s/%s", parent, entry->d_name);
    if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0 || starts_with(entry->d_name, "mosey-") || is_ignored(path)) continue;
    if (is_named_after_process(entry->d_name, snapshot) && is_recent(path, &file)) check_path(path);
    /* In a very large directory, only the names that match are looked up. */
    if (search == NO_ENTRIES || (search == RECENT_ENTRIES && ++count <= LOOKUPS_MAX && !is_recent(path, &file))) continue;
    names_add(path, search == RELATIVE_PATHS);
    if (variable && count <= LOOKUPS_MAX) names_add_variable(variable, path);
  }
  if (entries) closedir(entries);
}

static void add_inherited_path(const char *variable, const char *path, const struct snapshot *snapshot) {
  (void)snapshot;
  strings_add(&inherited, path);
  for (size_t i = 0; i < LENGTH(SESSION_VARIABLES); i++)
    if (strcmp(variable, SESSION_VARIABLES[i]) == 0) strings_add(&session_files, path);
}

static void check_inherited_directory(const char *variable, const char *path, const struct snapshot *snapshot) {
  struct stat file;
  if (stat(path, &file) == 0 && nanos(file.st_ctim) >= started_ns) check_names(path, RECENT_ENTRIES, variable, snapshot);
}

/* The first process is the guard, whose environment never changes. */
static void each_inherited_path(const struct snapshot *snapshot, void (*action)(const char *variable, const char *path, const struct snapshot *)) {
  char *variable = NULL, resolved[PATH_MAX];
  size_t capacity = 0;
  FILE *file = snapshot->mappings.count ? fopen(format("/proc/%d/environ", snapshot->mappings.items->pid), "re") : NULL;
  while (file && getdelim(&variable, &capacity, 0, file) > 0) {
    for (char *rest = variable, *path; (path = strsep(&rest, "=:,; "));)
      if (*path == '/' && !is_ignored(path) && realpath(path, resolved)) action(variable, resolved, snapshot);
  }
  if (file) fclose(file);
  free(variable);
}

/* files.c compares open files, but two machines' /dev/shm can easily have the same inode number. */
static void check_open_file(const char *path, ino_t inode, bool is_writable) {
  if (layout.kind == SANDBOX || !scratch_entry_of(path)) return;
  host_files_add(path);
  if (is_writable && !is_ignored(path)) add_found(path, inode);
}

static void check_open_files(const struct snapshot *snapshot) {
  struct strings directories = {0};
  EACH(descriptor, snapshot->descriptors) {
    if (!descriptor->is_deleted) check_open_file(descriptor->path, descriptor->file.st_ino, (descriptor->flags & O_ACCMODE) != O_RDONLY);
  }
  EACH(mapping, snapshot->mappings) {
    if (!mapping->is_deleted) check_open_file(mapping->path, mapping->inode, mapping->is_shared && mapping->may_write);
    if (mapping != snapshot->mappings.items && mapping[-1].pid == mapping->pid) continue;
    char current[PATH_MAX] = "";
    if (readlink(format("/proc/%d/cwd", mapping->pid), current, sizeof current - 1) > 0) strings_add(&directories, current);
  }
  EACH(current, directories) {
    host_files_add(*current);
    if (layout.kind == PLAIN && (strcmp(*current, TMP_DIR) == 0 || strcmp(*current, SHM_DIR) == 0)) check_names(*current, RELATIVE_PATHS, NULL, snapshot);
  }
  strings_clear(&directories);
}

void scratch_write_notes(FILE *notes, const struct snapshot *snapshot, int64_t job_started_ns, const struct options *options) {
  started_ns = job_started_ns;
  lookups = 0;
  list_roots(options);
  each_inherited_path(snapshot, add_inherited_path);
  check_open_files(snapshot);
  check_names(TMP_DIR, NO_ENTRIES, NULL, snapshot);
  check_names("/var/tmp", NO_ENTRIES, NULL, snapshot);
  check_names(SHM_DIR, ALL_ENTRIES, NULL, snapshot);
  each_inherited_path(snapshot, check_inherited_directory);
  size_t scanned = 0;
  EACH(mapping, snapshot->mappings) {
    bool is_small = mapping->to - mapping->from <= MAPPING_BYTES_MAX || strcmp(mapping->path, "[heap]") == 0;
    if (scanned > SCANNED_BYTES_MAX || !is_small || mapping->is_shared || !(mapping->protection & PROT_WRITE)) continue;
    struct mapping start = *mapping;
    if (start.to - start.from > MAPPING_BYTES_MAX) start.to = start.from + MAPPING_BYTES_MAX;
    int pagemap = open(format("/proc/%d/pagemap", mapping->pid), O_RDONLY | O_CLOEXEC);
    if (pagemap < 0) continue;
    scanned += scan_mapping(&start, pagemap);
    close(pagemap);
  }
  EACH(file, found) {
    fprintf(notes, "scratch %lu", file->inode);
    write_word(notes, file->path, strlen(file->path));
    fprintf(notes, "\nscratch-created-ns %ld\n", file->created_ns);
  }
  host_files_write_notes(notes, is_found);
  clear_found();
  names_clear();
  strings_clear(&roots);
  strings_clear(&ignored);
  strings_clear(&inherited);
  strings_clear(&session_files);
}

void scratch_read_creation_time(const char *words) {
  if (found.count) found.items[found.count - 1].created_ns = atoll(words);
}

bool scratch_read_note(char *words) {
  ino_t inode;
  int path_offset = 0;
  if (sscanf(words, "%lu %n", &inode, &path_offset) < 1) return false;
  decode_word(words + path_offset);
  *APPEND(found) = (struct scratch_file){duplicate(words + path_offset), inode, 0};
  return true;
}

/* A login can set $TMPDIR without the user's knowledge, as pam_tmpdir does. */
static const char *temporary_file_hint(const char *path) {
  const char *temporary = getenv("TMPDIR");
  if (temporary && *temporary && is_below(path, temporary))
    return "it inherited $TMPDIR, so submit it with 'env -u TMPDIR' to give it one that migrates";
  return "only files in $MOSEY_TMPDIR (the default $TMPDIR) migrate with the job";
}

const char *scratch_check(void) {
  const char *reason = NULL;
  EACH(expected, found) {
    struct stat file;
    int64_t created = expected->created_ns ? created_ns(expected->path) : 0;
    if (!reason && (lstat(expected->path, &file) < 0 || file.st_ino != expected->inode || (created && created != expected->created_ns)))
      reason = format("the job may need %s, which was written on its previous host; %s", expected->path,
                      temporary_file_hint(expected->path));
  }
  clear_found();
  return reason;
}
