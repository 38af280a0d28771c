/*
 * Saves a job's scratch files with each image, and decides what the restored job sees. It keeps the host's directories if
 * they are as at the checkpoint. Otherwise it gets private ones with the copies, which then migrate like its $TMPDIR.
 */
#define _GNU_SOURCE
#include "local_files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const char CHANGED[] = "carried", OLDER[] = "carried-older";

/* A file or directory that was copied to the job's private directories. */
struct copy {
  char *path, *node;
  int64_t modified_ns;
};

static LIST(struct copy) copies;
static char *left_path; /* the first file that stayed behind on an earlier host, or NULL */

/* When the job began to see this host's directories, on both clocks. */
static int64_t arrived_ns, arrived_boottime_ns;
static int64_t written_before_restore;
static struct identity host_tmp;

/* These describe the image that is being saved or restored. */
static struct scratch scratch;
static int64_t saved_ns;
static bool is_frozen, is_same_machine, uses_originals;

static struct {
  int64_t arrived_ns, written_bytes;
  struct identity host_tmp;
} earlier;

void copies_mark_arrival(void) {
  arrived_ns = now_ns(CLOCK_REALTIME_COARSE);
  arrived_boottime_ns = now_ns(CLOCK_BOOTTIME);
}

void copies_set_up(void) {
  struct stat file;
  copies_mark_arrival();
  if (lstat(TMP_DIR, &file) == 0) host_tmp = identity_of(TMP_DIR, &file);
}

/* ---- checkpoint ---- */

static struct written written;

/* A process's counters include the children that it has waited for. The second one includes writes through mappings. */
static int add_written_bytes(pid_t pid) {
  char text[512];
  long long through_calls = 0, to_disk = 0;
  read_proc_file(pid, "io", text, sizeof text);
  if (sscanf(text, "rchar: %*d wchar: %lld syscr: %*d syscw: %*d read_bytes: %*d write_bytes: %lld", &through_calls, &to_disk) != 2) return 1;
  written.in_all += through_calls > to_disk ? through_calls : to_disk;
  written.to_disks += to_disk;
  return 0;
}

/* The file exists from a freeze until the job resumes on this machine, and so shows that no later change is the job's. */
static const char *freeze_marker(const char *cache) { return format("%s/frozen-%ld", cache, saved_ns); }

const char *copies_save(const char *image, const struct snapshot *snapshot, bool kills_job) {
  saved_ns = now_ns(CLOCK_REALTIME_COARSE);
  /* The real-time clock may have been set back. */
  int64_t reckoned_ns = now_ns(CLOCK_REALTIME) - (now_ns(CLOCK_BOOTTIME) - arrived_boottime_ns);
  changes_begin(reckoned_ns < arrived_ns ? reckoned_ns : arrived_ns);
  written = (struct written){written_before_restore, written_before_restore};
  if (each_process(add_written_bytes)) written.in_all = written.to_disks = INT64_MAX / 2;
  struct strings named = named_paths_find(snapshot);
  scratch_free(&scratch);
  scratch = scratch_survey(snapshot, &named, written);
  disks_examine(&named);
  strings_clear(&named);
  is_frozen = kills_job && mknod(freeze_marker(layout.criu_cache), S_IFREG | 0600, 0) == 0;
  const char *reason = bundle_write(image, CHANGED, &scratch.bundle);
  return reason ? reason : bundle_write(image, OLDER, &scratch.older);
}

bool copies_need_current_version(void) {
  return left_path || is_covered(VAR_TMP_DIR) || (layout.kind == SANDBOX && is_covered(TMP_DIR));
}

/* Earlier releases ignore the copies. This pin lets them resume the job only where it sees the originals. */
static void write_pin_for_earlier_releases(FILE *notes, const char *directory) {
  struct stat file;
  bool has_changes = contains_any(directory, &scratch.entries) || (scratch.obstacle && is_below(scratch.obstacle_path, directory));
  if (!has_changes || lstat(directory, &file) < 0) return;
  write_note(notes, format("scratch %lu", file.st_ino), directory);
  fprintf(notes, "scratch-created-ns %ld\nscratch-superseded 1\n", identity_of(directory, &file).created_ns);
}

void copies_write_notes(FILE *notes) {
  for (size_t i = 0; i < SCRATCH_DIRECTORY_COUNT; i++) write_pin_for_earlier_releases(notes, SCRATCH_DIRECTORIES[i]);
  fprintf(notes, "local-files %ld %ld %ld %d\n", arrived_ns, saved_ns, written.in_all, is_frozen);
  identity_write_note(notes, "host-tmp", host_tmp);
  for (size_t i = 0; i < SCRATCH_DIRECTORY_COUNT; i++)
    if (is_covered(SCRATCH_DIRECTORIES[i])) write_note(notes, "covered", SCRATCH_DIRECTORIES[i]);
  EACH(entry, scratch.entries) write_note(notes, "changed-entry", *entry);
  if (scratch.obstacle) write_note(notes, "uncarried", scratch.obstacle);
  if (scratch.obstacle) write_note(notes, "uncarried-path", scratch.obstacle_path);
  if (scratch.first_left) write_note(notes, "leaves", scratch.first_left);
  if (left_path) write_note(notes, "left", left_path);
  EACH(copy, copies) write_note(notes, format("copy %ld %s", copy->modified_ns, copy->node), copy->path);
  scratch_free(&scratch);
}

/* ---- restore ---- */

static bool read_copy(char *words) {
  int64_t modified_ns = strtoll(words, &words, 10);
  char *path = strrchr(words, ' ');
  if (!path || path == words) return false;
  *path++ = 0;
  *APPEND(copies) = (struct copy){read_word(path), duplicate(words + 1), modified_ns};
  return true;
}

bool copies_read_note(const char *name, char *words) {
  int frozen = 0;
  if (strcmp(name, "host-tmp") == 0) return identity_read_note(words, &earlier.host_tmp);
  if (strcmp(name, "copy") == 0) return read_copy(words);
  if (strcmp(name, "covered") == 0) layout_cover(words);
  if (strcmp(name, "changed-entry") == 0) *APPEND(scratch.entries) = read_word(words);
  if (strcmp(name, "uncarried") == 0) scratch.obstacle = read_word(words);
  if (strcmp(name, "uncarried-path") == 0) scratch.obstacle_path = read_word(words);
  if (strcmp(name, "leaves") == 0) scratch.first_left = read_word(words);
  if (strcmp(name, "left") == 0) left_path = read_word(words);
  if (strcmp(name, "local-files") != 0) return true;
  bool is_valid = sscanf(words, "%ld %ld %ld %d", &earlier.arrived_ns, &saved_ns, &earlier.written_bytes, &frozen) == 4;
  is_frozen = frozen;
  return is_valid;
}

/* Files that could not be carried are not rolled back. After a reboot, the job resumes only if they look untouched. */
static bool can_use_originals(const struct options *options) {
  struct stat file;
  if (!is_same_machine) return false;
  if (is_frozen && unlink(freeze_marker(format(HOST_CACHE_DIR, options->host_user))) == 0) return true;
  if (scratch.obstacle) return is_same_boot() || (scratch.obstacle_path && lstat(scratch.obstacle_path, &file) == 0);
  changes_begin(saved_ns);
  return bundle_has_originals(options->source, CHANGED) && !scratch_has_changes();
}

const char *copies_choose(const struct options *options, bool is_same_node, int64_t job_started_ns) {
  struct stat file;
  is_same_machine = lstat(TMP_DIR, &file) == 0 && is_same_file(earlier.host_tmp, TMP_DIR, &file);
  /* The image of an earlier release has no copies. */
  if (!earlier.host_tmp.is_complete) earlier.arrived_ns = job_started_ns, earlier.written_bytes = INT64_MAX / 2;
  uses_originals = (layout.kind != PLAIN || is_same_node) && (earlier.host_tmp.is_complete ? can_use_originals(options) : layout.kind != MIGRATED);
  if (uses_originals) {
    arrived_ns = earlier.arrived_ns;
    written_before_restore = earlier.written_bytes;
    EACH(entry, scratch.entries) host_files_add_older(*entry, NULL);
    return NULL;
  }
  if (scratch.obstacle) return scratch.obstacle;
  if (layout.kind == PLAIN) layout_set(MIGRATED, layout.task_dir);
  EACH(entry, scratch.entries) layout_cover(*entry);
  if (!left_path && scratch.first_left) left_path = duplicate(scratch.first_left);
  return NULL;
}

static void add_copy(const char *path) {
  struct stat file;
  if (lstat(path, &file) == 0) *APPEND(copies) = (struct copy){duplicate(path), duplicate(earlier_node_name()), nanos(file.st_mtim)};
}

/* On the same machine, the job sees the older entries themselves, unless a reboot has removed some. */
const char *copies_extract(const char *image) {
  if (uses_originals) return NULL;
  const char *reason = bundle_extract(image, CHANGED, add_copy);
  return reason || (is_same_machine && is_same_boot()) ? reason : bundle_extract(image, OLDER, add_copy);
}

/* The files that stayed behind are links to a socket, which cannot be opened. */
const char *copies_watch_left_files(void) {
  if (!left_path || (mknod(layout.left_file, S_IFSOCK, 0) == 0 && watches_add(layout.left_file))) return NULL;
  return errno_message("cannot mark the files that the job has left behind", errno);
}

const char *copies_missed_file(void) {
  if (!watch_has_fired(layout.left_file)) return NULL;
  return format("the task used a large file such as %s, which seemed to belong to another program and did not migrate "
                "(keep such files in $MOSEY_TMPDIR), so it cannot continue", left_path);
}

void copies_finish(void (*on_unchanged)(const char *path)) {
  const struct copy *first = NULL;
  size_t outdated = 0;
  EACH(copy, copies) {
    struct stat file;
    bool exists = lstat(copy->path, &file) == 0;
    if (exists && S_ISDIR(file.st_mode)) continue;
    if (exists && nanos(file.st_mtim) == copy->modified_ns) on_unchanged(copy->path);
    else if (outdated++ == 0) first = copy;
  }
  if (first) leftovers_add_note(format("an outdated version of %s remains on %s; the task finished", describe_files(first->path, outdated), first->node));
}
