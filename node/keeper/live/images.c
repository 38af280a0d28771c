/*
 * Writes and restores checkpoint images. An image is a directory with CRIU's files and these additions:
 *   live        Mosey's metadata, one note per line
 *   guard       the guard's binary, which must be identical after a restore
 *   shm/        the files in the layout's root, which is /dev/shm for a sandbox (layout.h)
 *   tmp/, segments/, var-tmp/       the job's files in /tmp, /dev/shm and /var/tmp, if it has any of its own
 *   carried, carried-older          copies of files in the host's scratch directories (bundle.c)
 *   job/        the job's private directory
 *   input       unread data from the stdin pipe
 *   libraries/  the system files that the job uses, for a node that has other builds (libraries.c)
 *   NAME.manifest                   metadata that the copies in the directory NAME lack (tree.c)
 *   pages, older, changes, changed  memory that is restored without CRIU (memory.c)
 *   placement   marks a partial image, whose large mappings are in the target's memory instead (direct.h)
 */
#define _GNU_SOURCE
#include "local_files.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

enum {
  VERSION = 6, /* carried files, and attributes of mappings */
  CHAINED_VERSION = 5,
  PLAIN_VERSION = 4,
  SANDBOX_VERSION = 3, /* earlier releases can restore a sandbox */
  DUMPS_MAX = 4,
};

static const char *join_path(const char *directory, const char *name) { return format("%s/%s", directory, name); }

/* ---- CRIU errors and options ---- */

static const char EXTERNAL_SOCKET[] = "the job uses an external socket";
static const char LOST_NAME[] = "the job has a file open that has lost its name";

/* Finds the first error in CRIU's log, which is the most informative. Rewords a known error, and quotes any other. */
static const char *explain_criu_error(const char *log, const char *fallback) {
  static const struct {
    const char *pattern, *message;
  } known[] = {{"Connected TCP socket", "the job has an open network connection"},
               {"opt: Operation not supported", "the job uses network sockets, which need CRIU 4.2 or later on this kernel"},
               {"send_fds failed", "the job uses io_uring"},
               {"External socket is used", EXTERNAL_SOCKET},
               {"half of stream unix", EXTERNAL_SOCKET},
               {"trim failed", LOST_NAME},
               {"fake link", "the job has a deleted file open, and this node's account may not link it again"},
               {"No space left", "the disk is full"},
               {"ghost file", "the job still uses a deleted file that is too large to checkpoint"},
               {"doesn't live in IPC ns", "the job uses System V shared memory"},
               {"splice all pages", "the job has guard pages (MADV_GUARD_INSTALL), which can migrate only from Linux 6.15 or later"},
               {"packetized mode", "the job uses a pipe in packet mode (O_DIRECT)"}};
  static char criu_message[512];
  char *line = NULL;
  size_t size = 0;
  const char *found = NULL;
  FILE *file = fopen(log, "re");
  while (!found && file && getline(&line, &size, file) > 0) {
    char *error = strstr(line, "Error (");
    if (!error || strstr(line, "RLIMIT_NOFILE") || strstr(line, "net: Unexpected error")) continue; /* harmless */
    for (size_t i = 0; !found && i < sizeof known / sizeof *known; i++)
      if (strstr(error, known[i].pattern)) found = known[i].message;
    char *text = strstr(error, "): ");
    if (found || !text) continue;
    snprintf(criu_message, sizeof criu_message, "CRIU failed: %s", text + 3);
    criu_message[strcspn(criu_message, "\n")] = 0;
    found = criu_message;
  }
  if (file) fclose(file);
  free(line);
  return found ? found : fallback;
}

/*
 * Returns the number of options added. Root can migrate TCP connections within the job, which need no network lock
 * because both ends are stopped.
 */
static size_t add_common_options(const struct options *options, const char **argv) {
  argv[0] = "--no-default-config"; /* An administrator's options for other uses of CRIU would change the image. */
  if (options->is_root) {
    argv[1] = "--tcp-established", argv[2] = "--network-lock", argv[3] = "skip";
    return 4;
  }
  argv[1] = "--unprivileged";
  return 2;
}

/* ---- checkpoint ---- */

static bool write_notes(const struct options *options, const char *directory, const struct image *image, const struct snapshot *snapshot,
                        struct image_request request) {
  FILE *file = fopen(join_path(directory, "live"), "we");
  if (!file) return false;
  int version = request.base_image && request.is_chained ? CHAINED_VERSION : layout.kind == SANDBOX ? SANDBOX_VERSION : PLAIN_VERSION;
  if (copies_need_current_version() || mappings_need_current_version()) version = VERSION;
  fprintf(file, "version %d\nlast-pid %d\nmonotonic-ns %ld\nboottime-ns %ld\nstarted-ns %ld\n", version, image->last_pid,
          image->monotonic_ns, image->boottime_ns, image->started_ns);
  fprintf(file, "ids %u %u\nhighest-pid %d\n", getuid(), getgid(), pids_highest());
  if (layout.kind != SANDBOX) fprintf(file, "layout %d %s\n", layout.kind, layout.task_dir);
  if (layout.kind == PLAIN) fprintf(file, "node %s\n", options->node);
  for (int i = 0; i < 3; i++)
    if (*image->streams[i]) fprintf(file, "stream-%d %s\n", i, image->streams[i]);
  EACH(pid, image->stopped.pids) fprintf(file, "stopped %d\n", *pid);
  machine_write_note(file);
  registers_write_notes(file);
  mappings_write_notes(file);
  waits_write_notes(file);
  attributes_write_notes(file, snapshot);
  files_write_notes(file, snapshot, options->directory);
  locales_write_notes(file);
  environment_write_notes(file);
  segments_write_notes(file);
  copies_write_notes(file);
  pins_write_notes(file);
  host_files_write_notes(file);
  bool written = (!request.includes_libraries || libraries_write(file, directory, snapshot, request.base_image)) && !ferror(file);
  return fclose(file) == 0 && written;
}

/* Copies a pipe's contents without consuming them, in case the job resumes on this node. */
static bool copy_input(int pipe, const char *to) {
  int size = 0, copy[2];
  static char bytes[PIPE_BYTES];
  if (pipe < 0 || ioctl(pipe, FIONREAD, &size) < 0 || size == 0) return true;
  if (pipe2(copy, O_CLOEXEC) < 0) return false;
  fcntl(copy[1], F_SETPIPE_SZ, PIPE_BYTES);
  int file = open(to, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
  bool copied = file >= 0 && tee(pipe, copy[1], (size_t)size, 0) == size;
  for (ssize_t remaining = size, received; copied && remaining > 0; remaining -= received) {
    received = read(copy[0], bytes, sizeof bytes);
    copied = received > 0 && write(file, bytes, (size_t)received) == received;
  }
  if (file >= 0) close(file);
  close(copy[0]);
  close(copy[1]);
  return copied;
}

bool restore_unread_input(const char *images, int stream) {
  static char bytes[PIPE_BYTES];
  int file = open(join_path(images, "input"), O_RDONLY | O_CLOEXEC);
  if (file < 0) return true;
  char fd_path[32];
  snprintf(fd_path, sizeof fd_path, "/proc/self/fd/%d", stream);
  int pipe = open(fd_path, O_WRONLY | O_CLOEXEC);
  fcntl(pipe, F_SETPIPE_SZ, PIPE_BYTES);
  ssize_t size = read(file, bytes, sizeof bytes);
  bool written = pipe >= 0 && size >= 0 && write(pipe, bytes, (size_t)size) == size;
  if (pipe >= 0) close(pipe);
  close(file);
  return written;
}

static const char *dump(const struct options *options, pid_t root, const char *directory, const struct snapshot *snapshot) {
  char number[16];
  snprintf(number, sizeof number, "%d", root);
  const char *argv[CRIU_ARGUMENTS_MAX] = {options->criu, "dump", "-t", number, "-D", directory, "-o", "dump.log", "-v2", "--leave-stopped",
                                     "--file-locks", "--link-remap", "--ghost-limit", "64M"};
  add_common_options(options, argv + 14);
  remap_links_remove();
  int status = run_program(argv, options);
  remap_links_find(snapshot);
  if (status == 127) return format("cannot start CRIU: no such program: %s", options->criu);
  /* On a full disk, CRIU cannot write its log either. */
  struct statvfs disk;
  bool is_full = status != 0 && statvfs(directory, &disk) == 0 && disk.f_bavail == 0;
  const char *fallback = is_full ? "the disk is full" : "CRIU failed to write the checkpoint";
  const char *reason = status == 0 ? NULL : explain_criu_error(join_path(directory, "dump.log"), fallback);
  unlink(join_path(directory, "dump.log"));
  return reason == EXTERNAL_SOCKET ? external_socket_obstacle(snapshot) : reason == LOST_NAME ? remap_links_obstacle(snapshot) : reason;
}

/* Lists one of the job's private trees, and copies it into the image unless it is moved there later. */
static const char *save_tree(const struct options *options, const char *root, const char *directory, const char *name, bool copies) {
  char copy[PATH_MAX], manifest[PATH_MAX];
  snprintf(copy, sizeof copy, "%s/%s", directory, name);
  snprintf(manifest, sizeof manifest, "%s/%s.manifest", directory, name);
  const char *reason = tree_write_manifest(root, manifest);
  if (reason || !copies) return reason;
  if (!copy_into(root, copy, is_saved_with_parent, options)) return format("cannot copy the job's files in %s; the disk may be full", root);
  tree_reduce(copy, manifest);
  return NULL;
}

/*
 * CRIU reads a process's pending signals before its timers, so the image has no trace of a timer that expires in
 * between. The dump is therefore repeated if a signal has arrived. The signal stays pending, so it causes one repeat.
 */
static const char *dump_with_all_signals(const struct options *options, pid_t root, const char *directory, const struct snapshot *snapshot,
                                         bool skips_pages, int *skipped) {
  for (int dumps = 0; dumps < DUMPS_MAX; dumps++) {
    remove_tree(directory);
    if (mkdir(directory, 0700) < 0) return errno_message("cannot write the checkpoint", errno);
    *skipped = skips_pages ? memory_skip_pages(directory) : 0;
    int pending = count_pending_signals();
    if (!await_stop()) return NOT_STOPPED;
    discard_stop_signals();
    waits_hold_signals();
    if (!await_stop()) return NOT_STOPPED;
    const char *reason = dump(options, root, directory, snapshot);
    if (reason || count_pending_signals() == pending) return reason;
  }
  return "the job kept receiving signals during the checkpoint; try again";
}

const char *image_write(const struct options *options, pid_t root, struct image *image, const struct snapshot *snapshot, struct image_request request,
                        int input) {
  char staging[PATH_MAX];
  snprintf(staging, sizeof staging, "%s/.image", options->images);
  int skipped = 0;
  const char *reason = mappings_before_dump(snapshot);
  if (!reason) reason = dump_with_all_signals(options, root, staging, snapshot, request.base_image || request.is_partial, &skipped);
  const char *lost_guard = mappings_after_dump();
  if (!reason) reason = lost_guard;
  /* Timers ran until CRIU read their remaining time. With an earlier clock reading, they would expire early. */
  clocks_save(image);
  image->last_pid = pids_last();
  if (!reason && request.is_partial) reason = precopy_finish(staging, snapshot, skipped, request.changes_bytes_max);
  if (request.base_image && (reason || !memory_write(staging, &request, skipped))) {
    request.base_image = NULL;
    if (request.may_be_full) return image_write(options, root, image, snapshot, request, input);
    if (!reason) reason = TOO_LARGE;
  }
  if (!reason) reason = save_tree(options, layout.root, staging, "shm", true);
  if (!reason && (layout.kind == PLAIN || is_covered(TMP_DIR))) reason = save_tree(options, TMP_DIR, staging, "tmp", true);
  if (!reason && is_covered(VAR_TMP_DIR)) reason = save_tree(options, VAR_TMP_DIR, staging, "var-tmp", true);
  if (!reason && layout.kind != SANDBOX) reason = save_tree(options, SHM_DIR, staging, "segments", true);
  if (!reason && options->private_dir) reason = save_tree(options, layout.private_dir, staging, "job", !request.kills_job);
  if (!reason) reason = copies_save(staging, snapshot, request.kills_job);
  if (!reason && !(copy_file(layout.guard, join_path(staging, "guard")) && write_notes(options, staging, image, snapshot, request) &&
                   copy_input(input, join_path(staging, "input"))))
    reason = errno_message("cannot write the checkpoint", errno);
  if (!reason && request.includes_locks) reason = locks_park(options->export, staging, snapshot);
  if (!reason && options->export) reason = mount_mark(options->export, staging);
  if (!reason) remove_tree(join_path(options->images, "commit"));
  if (!reason && rename(staging, join_path(options->images, "commit")) < 0) reason = errno_message("cannot rename the finished checkpoint", errno);
  if (reason) remove_tree(staging);
  else segments_record();
  return reason;
}

const char *image_move_private_dir(const struct options *options) {
  if (!options->private_dir) return NULL;
  if (rename(options->private_dir, join_path(options->images, "commit/job")) < 0)
    return errno_message("cannot move the job's directory into the checkpoint", errno);
  tree_reduce(join_path(options->images, "commit/job"), join_path(options->images, "commit/job.manifest"));
  return NULL;
}

/* ---- restore ---- */

bool image_exists(const char *directory) { return access(join_path(directory, "live"), F_OK) == 0; }

void image_read_ids(const char *directory, uid_t *user, gid_t *group) {
  char line[128];
  FILE *file = fopen(join_path(directory, "live"), "re");
  if (!file) return;
  while (fgets(line, sizeof line, file) && !starts_with(line, "highest-pid ") && sscanf(line, "ids %u %u", user, group) != 2) continue;
  fclose(file);
}

static bool read_layout(const char *words) {
  int kind, offset = 0;
  bool is_valid = sscanf(words, "%d %n", &kind, &offset) == 1 && (kind == PLAIN || kind == MIGRATED) && starts_with(words + offset, TASK_DIR_PREFIX);
  if (is_valid) layout_set((enum layout_kind)kind, words + offset);
  return is_valid;
}

static bool read_note(const char *name, char *value, const char *directory, struct image *image) {
  if (strcmp(name, "uses") == 0) return files_read_note(value);
  if (strcmp(name, "file") == 0) return files_read_legacy_note(value);
  if (strcmp(name, "library") == 0) return libraries_read_note(value);
  if (strcmp(name, "program") == 0) return libraries_read_legacy_note(value, directory);
  if (strcmp(name, "uses-identity") == 0) return files_read_identity(value);
  if (strcmp(name, "machine") == 0) return machine_read_note(value);
  if (strcmp(name, "mapping") == 0) return mappings_read_note(value);
  if (strcmp(name, "layout") == 0) return read_layout(value);
  if (strcmp(name, "segment") == 0) return segments_read_note(value);
  if (strcmp(name, "registers") == 0) return registers_read_note(value);
  if (strcmp(name, "tmpdir") == 0) environment_read_note(value);
  if (strcmp(name, "node") == 0) image->node = duplicate(value);
  if (strcmp(name, "highest-pid") == 0) image->highest_pid = atoi(value);
  if (strcmp(name, "locale") == 0) locales_read_note(value);
  if (strcmp(name, "call") == 0) waits_read_note(value);
  if (strcmp(name, "wipe-on-fork") == 0) attributes_read_wipe_on_fork(value);
  if (strcmp(name, "scheduling") == 0) attributes_read_scheduling(value);
  if (strcmp(name, "last-pid") == 0) image->last_pid = atoi(value);
  if (strcmp(name, "monotonic-ns") == 0) image->monotonic_ns = atoll(value);
  if (strcmp(name, "boottime-ns") == 0) image->boottime_ns = atoll(value);
  if (strcmp(name, "started-ns") == 0) image->started_ns = atoll(value);
  if (strcmp(name, "stopped") == 0) *APPEND(image->stopped.pids) = atoi(value);
  if (starts_with(name, "stream-") && name[7] >= '0' && name[7] <= '2') snprintf(image->streams[name[7] - '0'], sizeof *image->streams, "%.60s", value);
  return pins_read_note(name, value) && host_files_read_note(name, value) && copies_read_note(name, value);
}

const char *image_read(const struct options *options, struct image *image) {
  const char *directory = options->source;
  FILE *file = fopen(join_path(directory, "live"), "re");
  if (!file) return errno_message("cannot read the checkpoint", errno);
  char *line = NULL;
  size_t capacity = 0;
  int version = 0;
  bool is_valid = fscanf(file, "version %d ", &version) == 1 && version >= 1 && version <= VERSION;
  while (is_valid && getline(&line, &capacity, file) > 0) {
    char *value = line;
    line[strcspn(line, "\n")] = 0;
    const char *name = strsep(&value, " ");
    is_valid = value && read_note(name, value, directory, image);
  }
  fclose(file);
  free(line);
  bool is_same_node = !options->is_staged && image->node && options->node && strcmp(image->node, options->node) == 0;
  if (!is_valid) return version > VERSION ? "the checkpoint is from a newer version of Mosey" : "the checkpoint is damaged";
  return copies_choose(options, is_same_node, image->started_ns);
}

static pid_t only_child(void) {
  int pid = -1;
  FILE *file = fopen("/proc/self/task/1/children", "re");
  if (file && fscanf(file, "%d", &pid) != 1) pid = -1;
  if (file) fclose(file);
  return pid;
}

static const char *restore_tree(const struct options *options, const char *name, const char *root) {
  char copy[PATH_MAX];
  snprintf(copy, sizeof copy, "%s/%s", options->source, name);
  if (!copy_into(copy, root, NULL, options)) return format("cannot restore the job's files in %s", root);
  return tree_rebuild(root, format("%s.manifest", copy));
}

static const char *restore_files(const struct options *options, struct image *image) {
  const char *source = options->source;
  if (!copy_file(join_path(source, "guard"), layout.guard)) return format("cannot restore the job's files in %s", layout.root);
  const char *reason = restore_tree(options, "shm", layout.root);
  if (!reason) reason = restore_tree(options, "segments", SHM_DIR);
  segments_record();
  if (!reason) reason = tree_rebuild(TMP_DIR, join_path(source, "tmp.manifest"));
  if (!reason) reason = tree_rebuild(VAR_TMP_DIR, join_path(source, "var-tmp.manifest"));
  if (!reason && options->private_dir) reason = tree_rebuild(layout.private_dir, join_path(source, "job.manifest"));
  if (!reason && !(memory_prepare(source) && mappings_prepare(source) && placement_prepare(source))) reason = "the checkpoint is damaged";
  if (!reason) reason = locales_check();
  if (!reason) reason = libraries_restore(source);
  if (!reason) reason = host_files_check();
  if (!reason) reason = environment_restore();
  /* The open files give the more precise reason, but none may be truncated for a restore that fails. */
  const char *pinned = reason ? NULL : pins_check();
  if (!reason) reason = files_restore(options->shares_directory ? options->directory : NULL, !options->is_staged && !pinned, &image->is_stale);
  if (!reason && pinned) reason = pins_check();
  if (!reason && !criu_apply_edits(source)) reason = "the checkpoint is damaged";
  libraries_clear();
  return reason;
}

const char *image_restore(const struct options *options, struct image *image, const int streams[3], pid_t *root) {
  if (placement_exists(options->source) && !options->memory_socket) return "the checkpoint lacks the job's memory";
  const char *reason = locks_check_host(options);
  if (!reason) reason = pids_check_limit(image->highest_pid);
  if (!reason) reason = restore_files(options, image);
  if (!reason && !criu_prepare_threads(options->source, options->is_root)) reason = "cannot prepare the checkpoint for this node";
  if (reason) return reason;
  const char *argv[CRIU_ARGUMENTS_MAX] = {options->criu, "restore", "-D", options->source, "-o", "restore.log", "-v2", "-d", "-S", "--file-locks"};
  size_t count = 10;
  char inherited[3][96];
  count += add_common_options(options, argv + count);
  for (int i = 0; i < 3; i++) {
    if (!*image->streams[i]) continue;
    snprintf(inherited[i], sizeof *inherited, "fd[%d]:%s", streams[i], image->streams[i]);
    argv[count++] = "--inherit-fd";
    argv[count++] = inherited[i];
  }
  bool is_restored = options->memory_socket ? arrival_restore(argv) : run_restore(argv, options) == 0;
  if (!is_restored) return explain_criu_error(join_path(options->source, "restore.log"), "CRIU failed to restore the job");
  *root = only_child();
  /* CRIU only queues a SIGSTOP. Tracing a process before it has stopped would swallow that signal. */
  if (!await_stop()) return "timed out waiting for the restored processes to pause";
  if (!memory_fill() || !placement_execute()) return "cannot restore the job's memory";
  if (*root <= 0) return "CRIU failed to restore the job";
  if (!signal_masks_restore()) return "cannot restore the job's signal masks";
  reason = registers_adapt();
  if (!reason) reason = attributes_restore();
  return reason ? reason : mappings_restore();
}

/* Leaves an empty directory for the next image. */
void image_delete(const struct options *options) {
  remove_tree(options->images);
  mkdir(options->images, 0700);
}
