/* Shared declarations of mosd-live. mosd-live.c describes the program. */
#ifndef MOSEY_LIVE_H
#define MOSEY_LIVE_H

#include "layout.h"
#include "util.h"

#include <limits.h>
#include <poll.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/types.h>

/* The largest pipe that an unprivileged user may have. It holds all input that the daemon can have in flight. */
enum { PIPE_BYTES = 1 << 20 };

enum { COMMAND_LINE_BYTES = PATH_MAX + 32 };

enum { STATUS_SAVED = 85, STATUS_FAILED = 125 };

/* The command-line options and startup state of mosd-live. */
struct options {
  int probe_timeout_ms; /* for each step of the test migration */
  const char *criu, *guard;
  const char *images;      /* a new image is left in its subdirectory "commit" */
  const char *source;      /* the image to resume from, if there is one */
  const char *private_dir; /* the host path of layout.private_dir, or NULL if the job has none */
  const char *node;        /* this node's name; NULL: a new job gets a sandbox */
  char *directory;         /* the job's initial working directory */
  bool shares_directory;   /* every node that runs the job sees the same working directory */
  const char *export;      /* a directory on the mount of the home's files; NULL: there is no mount */
  char *input_file;        /* the path of stdin if that is a regular file, otherwise NULL */
  bool is_staged;          /* the job still exists on another node, and may continue there */
  const char *memory_socket; /* delivers the memory of a direct migration, or NULL */
  bool is_root;            /* root on the host needs no user namespace */
  uid_t host_user;         /* the user ID outside that namespace, which a restored job may not have */
  LIST(const char *) portable_directories; /* files below these do not tie the job to this machine */
  LIST(const char *) node_directories;     /* the node changes these itself, so they are not searched for changes */
  char *lane_title;           /* NULL unless this is a lane */
  const char *lane_directory;
  char **argv;
};

/* One packet between the outer mosd-live process and the supervisor inside the namespaces. */
struct message {
  enum {
    FORWARD_SIGNAL,
    JOB_EXITED,
    JOB_SAVED,
    PROGRAM_EXITED, /* other processes of the job remain, for the warden to deal with */
  } type;
  int value; /* a signal number, or a wait(2) status */
};

/* supervisor.c */

/* Runs as the first process of the new namespaces. */
_Noreturn void supervisor_run(const struct options *options, int outer_fd);

/* probe.c: checkpoints and restores a test program, and prints one line with the result and any suggested fix */

int probe(const struct options *options);

/* stand_in.c */

/* Searches like execvp(3), and fills path (PATH_MAX bytes). Returns 0 or the most informative errno. */
int find_program(const char *name, char *path);
void set_autogroup_nice(pid_t program);
_Noreturn void exit_with_status(int status);
/* Replaces the arguments with copies, and erases the originals. */
void hide_arguments(char **arguments);

/* replies.c: lines sent to the daemon */

void reply(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Sends a reply of any length. */
void reply_in_full(const char *start, const char *rest);
/* Blocks until all replies have been read or the reader has closed the pipe. */
void await_replies_read(void);
/* Returns "CONTEXT: error text" in a buffer that the next call overwrites. */
const char *errno_message(const char *context, int error);

/* commands.c: lines from the daemon */

/* Returns false on timeout or end of file. */
bool next_command(char command[COMMAND_LINE_BYTES], int timeout_ms);
/* Returns -1 after end of file. */
int command_descriptor(void);
/* Passes on the signals that next_command has read, in order. */
void take_signals(void (*deliver)(int number));

/* programs.c: runs CRIU and cp with the supervisor's capabilities */

enum {
  CRIU_ARGUMENTS_MAX = 32,
  RESTORE_TIMEOUT_S = 120, /* dumps have no timeout: killing one also killed the job in one of six trials */
};

/* Replaces this process. The variables are added to a minimal environment, and can be NULL. */
_Noreturn void execute_program(const char *const *argv, const struct options *options, const char *variable, const char *other_variable);
int run_program(const char *const *argv, const struct options *options);
int run_restore(const char *const *argv, const struct options *options);
/* Copies the entries of a directory that pass the filter, which may be NULL. Sparse files stay sparse. */
bool copy_into(const char *from, const char *to, bool (*filter)(const char *path), const struct options *options);

/* limits.c */

void limits_lift(void);
/* Runs in the job's first process. */
void limits_apply(void);

/* procfs.c: the job's processes, which are the descendants of this supervisor */

/* Reads /proc/PROCESS/NAME as far as it fits; "" if it does not exist. */
void read_proc_file(pid_t process, const char *name, char *text, size_t capacity);
/* Returns a field of /proc/THREAD/status, or 0. */
uint64_t status_number(pid_t thread, const char *field, int base);
/* Returns the state letter of /proc/THREAD/stat; 'X' if the thread is gone. */
char state_of(pid_t thread);
pid_t parent_of(pid_t process);
bool has_pid_namespace(void);
bool is_in_job(pid_t process);
/* Returns the child of the guard that runs the job's program, or 0. */
pid_t program_of(pid_t guard);
/* These return the sum of the action's results. Parents come before their children. */
int each_process(int (*action)(pid_t));
int each_thread(int (*action)(pid_t));
int each_thread_of(pid_t process, int (*action)(pid_t));

void each_process_deepest_first(void (*action)(pid_t));

/* processes.c */

#define SIGNAL_BIT(number) (1ull << ((number) - 1))

struct stopped {
  LIST(pid_t) pids;
};

/* Counts the different signals that are pending for each thread, except those that a stop causes. */
int count_pending_signals(void);
#define NOT_STOPPED "timed out pausing a process of the job; it may be waiting for a disk or for its home's files"

/* Stops every running process and adds it to the list. Returns false if one does not stop. */
bool stop_all(struct stopped *stopped);
/*
 * Waits for stops that are under way: a thread that was restored or traced is runnable until it next gets a CPU.
 * stop_all would take such a process for a running one, and resume it later even if the job itself had stopped it.
 */
bool await_stop(void);
/* Tells the warden that the whole job stays stopped until resume_all, and must get no stop or continue signal. */
void announce_hold(void);
/* Each dump leaves an extra SIGSTOP pending. To get past it, the next dump would discard one of the job's own signals. */
void discard_stop_signals(void);
/* Resumes the listed processes and empties the list. */
void resume_all(struct stopped *stopped);

/*
 * The functions below that return a string return NULL on success, and otherwise the reason for the user. Notes are
 * lines of the file "live" in an image. A function that reads one gets the line without its first word.
 */

struct descriptor;
struct file_numbers;
struct image;
struct image_request;
struct mapping;
struct remote;
struct snapshot;

/* pids.c */

/* Runs outside the job's namespaces. */
void pids_read_host_limit(void);
/* Returns the counter of the job's PID namespace, or 0 if it has none. */
pid_t pids_last(void);
/* Sets the counter; 0 chooses a new one. */
const char *pids_continue_after(pid_t last);
pid_t pids_highest(void);
const char *pids_check_limit(pid_t needed);

/* namespace.c */

/* Mounts the layout's directories, and reopens the streams in them. A restore also gets the image's files in /tmp. */
const char *namespace_set_up(const struct options *options, bool is_restore, const int streams[3]);
/* Adds the directories that a new job needs only for a checkpoint. The job is stopped. */
const char *namespace_prepare_checkpoint(const struct options *options);
/* After the job's exit: saves or notes the files in its private directories. */
void namespace_finish(const struct options *options);

/* environment.c */

void environment_prepare(void);
/* Returns the login session's $XDG_RUNTIME_DIR, or NULL. */
const char *session_directory(void);
void environment_write_notes(FILE *notes);
void environment_read_note(char *word);
const char *environment_restore(void);

/* leftovers.c */

void leftovers_use_list(const char *path);
/* Creates and locks the job's directory in the host's /tmp. Returns its descriptor, or -1. */
int leftovers_claim_directory(const char *path);
void leftovers_add_internal(const char *path);
void leftovers_add_note(const char *text);
void leftovers_set_segments(const struct strings *paths);
void leftovers_unlock(void);
bool leftovers_has_runtime_files(void);
/* Removes Mosey's own files, and the job's too unless they are kept. Prints any note for the user. */
void leftovers_release(bool keeps_files);
/* Returns "FIRST" or "FIRST and N more". */
const char *describe_files(const char *first, size_t count);

/* segments.c */

/* Runs before a plain job starts or is restored. */
const char *segments_prepare(void);
/* Lists the segments that are older than the job. */
void segments_list_older(void);
void segments_find(const struct snapshot *snapshot);
const char *segments_obstacle(const struct snapshot *snapshot);
/* Adds the segments to the leftovers, once an image has them. */
void segments_record(void);
void segments_write_notes(FILE *notes);
bool segments_read_note(char *words);

/* outside_users.c */

/* Returns a process outside the job that uses one of the files, and sets that file's path. 0: none; -1: timed out. */
pid_t find_outside_user(const struct file_numbers *files, const char **path);

/* system_v.c */

enum system_v_kind { SYSTEM_V_MEMORY, SYSTEM_V_SEMAPHORES, SYSTEM_V_QUEUE };

bool uses_system_v(enum system_v_kind kind, const struct snapshot *snapshot);
/* With the host's PIDs, nothing shows whether a process that has exited was the job's. */
const char *system_v_orphan_obstacle(int64_t job_started_ns);

/* checkpoint.c: on success the job is stopped and the snapshot describes it. The caller resumes the job either way. */

const char *prepare_checkpoint(const struct options *options, pid_t guard, bool includes_locks, struct image *image, struct snapshot *snapshot);
/* Only stops the job, without a snapshot. */
const char *stop_briefly(struct stopped *stopped);

/* mount.c: both run while the job is stopped */

/* Sends a command to the FUSE server of the mount. */
const char *mount_command(const char *export, const char *line);
/* Starts the home's undo records for an image, and writes their name to its file "mark". */
const char *mount_mark(const char *export, const char *image);

/* locks.c: the old host parks the job's locks on the home, and the new host adopts them, while the job is stopped */

const char *locks_park(const char *export, const char *image, const struct snapshot *snapshot);
const char *locks_check_host(const struct options *options);
const char *locks_adopt(const struct options *options, bool *is_stale);

/* obstacles.c, sockets.c */

bool is_sqlite_database(const struct descriptor *descriptor);
const char *permanent_obstacle(const struct snapshot *snapshot);
const char *transient_obstacle(const struct snapshot *snapshot);
bool has_unmovable_connection(const struct snapshot *snapshot);
/* Whether a second copy of the job would share or compete for a port, a named socket or a named pipe. */
bool has_exclusive_endpoint(const struct snapshot *snapshot);
/* Explains CRIU's refusal of a Unix socket. */
const char *external_socket_obstacle(const struct snapshot *snapshot);

/* confinement.c */

const char *confinement_obstacle(pid_t guard);

/* registers.c: all run while the job is stopped */

const char *registers_obstacle(void);
/* Whether an image taken now would need a CPU with the same registers. This lasts for microseconds. */
bool registers_are_held_by_loader(const struct snapshot *snapshot);
/* Whether the stopped job has allocated a memory protection key. */
bool registers_have_protection_keys(void);
void registers_write_notes(FILE *notes);
bool registers_read_note(const char *words);
const char *registers_adapt(void);

/* waits.c: sample before the stop, rewind after it, and prepare before the job resumes */

const char *waits_sample(void);
const char *waits_rewind(void);
void waits_prepare_resume(void);
void waits_hold_signals(void);
void waits_write_notes(FILE *notes);
void waits_read_note(const char *words);

/* deleted.c: a replacement updates the snapshot */

const char *deleted_files_obstacle(const struct snapshot *snapshot);
const char *deleted_files_replace(struct snapshot *snapshot);
const char *deleted_files_check_restorable(const struct snapshot *snapshot);

/* remap_links.c: a dump's links are needed until the next dump, or until the job exits */

/* Explains that CRIU could not add a link. */
const char *remap_links_obstacle(const struct snapshot *snapshot);
void remap_links_find(const struct snapshot *snapshot);
void remap_links_remove(void);

/* attributes.c: restore while the job is still stopped */

void attributes_write_notes(FILE *notes, const struct snapshot *snapshot);
void attributes_read_wipe_on_fork(const char *words);
void attributes_read_scheduling(const char *words);
const char *attributes_restore(void);

/* mappings.c: all run while the job is stopped */

/* The second must follow the first even after a failure, because the first removes the job's guard pages. */
const char *mappings_before_dump(const struct snapshot *snapshot);
const char *mappings_after_dump(void);
/* Whether earlier releases would lose an attribute that protects the job. */
bool mappings_need_current_version(void);
void mappings_write_notes(FILE *notes);
bool mappings_read_note(char *words);
/* These run before CRIU, and once the memory is in place. */
bool mappings_prepare(const char *images);
const char *mappings_restore(void);
/* Gives a mapping that has been replaced its advice and lock again. */
bool mapping_repeat_attributes(struct remote *remote, const struct mapping *mapping);

/* polling.c */

bool is_eventfd_semaphore(const struct descriptor *descriptor);
void epoll_drop_files(const struct snapshot *snapshot);

/* timerfds.c: both run while the job is stopped */

void timerfds_prepare(const struct snapshot *snapshot);
void timerfds_restore(void);

/* files.c: is_stale is set if the job has changed a file since, so that no machine can restore the image */

void files_write_notes(FILE *notes, const struct snapshot *snapshot, const char *job_directory);
bool files_read_note(char *words);
bool files_read_identity(const char *words);
bool files_read_legacy_note(const char *words);
const char *files_restore(const char *shared_directory, bool may_truncate, bool *is_stale);

/* locales.c */

void locales_write_notes(FILE *notes);
void locales_read_note(char *name);
const char *locales_check(void);

/* libraries.c */

/* Whether a file comes with the operating system. Users keep files elsewhere identical themselves. */
bool is_system_path(const char *path);
bool libraries_write(FILE *notes, const char *image, const struct snapshot *snapshot, const char *base_image);
bool libraries_read_note(char *words);
bool libraries_read_legacy_note(const char *words, const char *image);
const char *libraries_restore(const char *image);
bool libraries_is_redirected(const char *path);
void libraries_clear(void);

/* signal_masks.c */

void signal_masks_add(pid_t thread, uint64_t blocked);
bool signal_masks_restore(void);

/* criu_files.c: the edits take effect together */

void criu_accept_any_size(const char *path);
void criu_redirect(const char *path, const char *new_path);
bool criu_apply_edits(const char *images);
/* Lets CRIU restore the mapping at this address unlocked, and perhaps writable. A process's calls are in address order. */
void criu_relax_mapping(uint64_t address, bool makes_writable);
bool criu_apply_mapping_edits(const char *images, pid_t pid);
/*
 * Lets the job inherit this daemon's AppArmor or SELinux label, as a new job does, and its supplementary groups unless
 * they are kept, which only root can do. Also blocks all signals until signal_masks_restore.
 */
bool criu_prepare_threads(const char *images, bool keeps_groups);
uint64_t read_varint(const uint8_t **cursor, const uint8_t *end);
enum { VARINT_FIELD_BYTES_MAX = 11 };
/* Encodes a message whose fields, numbered from 1, have these values. Returns its size. */
size_t encode_varint_fields(const uint64_t *values, size_t count, uint8_t *message);

/* tree.c */

struct manifest {
  FILE *file;
  void *links; /* a search tree of the files that have several names */
};

/* Lists a file under a name. link_to replaces the target of a symbolic link, and can be NULL. */
bool manifest_add(struct manifest *manifest, const char *path, const char *name, const struct stat *file, const char *link_to);
bool manifest_close(struct manifest *manifest);

const char *tree_write_manifest(const char *root, const char *manifest);
void tree_reduce(const char *root, const char *manifest);
const char *tree_rebuild(const char *root, const char *manifest);
bool tree_exists(const char *root, const char *manifest);

/* size.c */

/* The reason if the image needs more space than the request allows. */
extern const char TOO_LARGE[];

struct image_size {
  int64_t memory; /* private pages, which an incremental image can omit */
  int64_t other;  /* shared memory and files */
};

struct image_size size_estimate(const struct options *options);
/* Unlike an image, this counts a page once even if several processes share it. */
int64_t size_in_memory(void);

/* memory.c: saves and restores memory without CRIU */

/* Before a dump: redirects CRIU's per-process page files to /dev/null. Returns their number, or -1. */
int memory_skip_pages(const char *images);
/* After the dump: writes the pages that differ from the base image. */
bool memory_write(const char *images, const struct image_request *request, int skipped);
/* Before a restore: reduces CRIU's files to the pages that CRIU must restore itself. */
bool memory_prepare(const char *images);
/* After the restore, while the job is still stopped: writes the other pages into its processes. */
bool memory_fill(void);

/* Returns the offset of a library in the full base image of the last memory_write, or -1. */
int64_t base_image_offset(const char *name);
/* The full base image's descriptor, valid between memory_prepare and memory_fill. */
int base_image_descriptor(void);

/* precopy.c, partial_image.c: the source of a direct migration (direct.h) */

const char *precopy_obstacle(void);
/* The arguments are a serial number and the path of the daemon's socket. */
void precopy_start(const char *arguments);
bool precopy_is_active(void);
/* Returns the event after which to call precopy_step. */
struct pollfd precopy_event(void);
void precopy_step(void);
/* After a dump without pages: sends the last changes, and writes the pages of the partial image. */
const char *precopy_finish(const char *images, const struct snapshot *snapshot, int skipped, int64_t bytes_max);
/* Ends any copy, and reports the reason unless that is NULL. */
void precopy_cancel(const char *reason);
/* Adds the missing pages to the partial image of a job that is still held. */
const char *partial_image_complete(const char *images, int64_t bytes_max);

/* arrival.c, placement.c: its target */

#define PLACEMENT_FILE "placement"

/* Runs before the namespaces exist, and reads the IDs that the job has. */
bool arrival_connect(const char *path, uid_t *user, gid_t *group);
void arrival_disconnect(void);
/* Starts CRIU, and returns once the memory and the image are there. */
const char *arrival_receive(const struct options *options);
/* Lets that CRIU restore the job. */
bool arrival_restore(const char *const *argv);
bool placement_exists(const char *images);
/* These run before and after CRIU, and do nothing for a complete image. */
bool placement_prepare(const char *images);
bool placement_execute(void);

/* write_rate.c */

void write_rate_sample(const struct options *options);
void write_rate_report(void);

/* images.c: an image is a directory with CRIU's files and Mosey's own */

struct image {
  pid_t last_pid, highest_pid;
  char *node;                        /* where the image was taken; NULL unless the job is plain */
  int64_t monotonic_ns, boottime_ns; /* as the job saw them */
  int64_t started_ns;                /* when the job first started, on the real-time clock */
  char streams[3][64];               /* the names of the standard streams that are pipes, else "" */
  struct stopped stopped;
  bool is_stale; /* set if the image cannot be restored on any node */
};

/* A checkpoint request from the daemon. */
struct image_request {
  bool kills_job;            /* the job is killed afterwards */
  bool includes_libraries;   /* the image must also work with other builds of the system's libraries */
  bool includes_locks;       /* the next host mounts the home's files too */
  const char *base_image;    /* the path of the base for an incremental image, or NULL */
  bool is_chained;           /* base_image is instead a file that lists the base and its own bases */
  bool is_partial;           /* the target of a direct migration gets the regions instead */
  bool may_be_full;          /* there is space for a full image, in case an incremental one fails */
  int64_t changes_bytes_max; /* the space for the pages of an incremental image */
};

bool image_exists(const char *directory);
/* Reads the IDs that the job has. Leaves them unchanged if there is no image, or it does not name them. */
void image_read_ids(const char *directory, uid_t *user, gid_t *group);
const char *image_write(const struct options *options, pid_t root, struct image *image, const struct snapshot *snapshot, struct image_request request,
                        int input);
/* Completes the image of a job that has been killed, by moving its private directory in. */
const char *image_move_private_dir(const struct options *options);
/* Also sets the layout. */
const char *image_read(const struct options *options, struct image *image);
const char *image_restore(const struct options *options, struct image *image, const int streams[3], pid_t *root);
bool restore_unread_input(const char *images, int stream);
/* Deletes the image after a successful restore. */
void image_delete(const struct options *options);

/* clocks.c */

/* Lets the job's clocks continue from the image. This is only possible before the first child is forked. */
const char *clocks_restore(const struct image *image);
void clocks_save(struct image *image);

#endif
