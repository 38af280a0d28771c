/* What the files of mosd-live share. What it does is described in mosd-live.c. */
#ifndef MOSEY_LIVE_H
#define MOSEY_LIVE_H

#include "util.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/types.h>

/* Within the namespaces of a program, the same on every node: */
#define SHM_DIR "/dev/shm"              /* memory files; they travel */
#define INTERNAL_DIR SHM_DIR "/.mosey"           /* what is Mosey's there */
#define GUARD_PATH INTERNAL_DIR "/guard"             /* the same bytes wherever it goes on, so it travels too */
#define STDIN_PATH INTERNAL_DIR "/stdin"             /* the file that is its standard input */
#define CRIU_CACHE_DIR INTERNAL_DIR "/run"               /* what CRIU has learnt of this machine's kernel */
#define HOST_CACHE_DIR SHM_DIR "/mosey-%u" /* where they are without these namespaces, by user */
#define REPLACEMENTS_DIR SHM_DIR "/.named"         /* replacements for deleted files and for libraries */
#define PRIVATE_DIR SHM_DIR "/job"          /* the directory that travels with it, which lies on a disk */

/* A pipe as large as anybody may have one: all input fits that a daemon has sent ahead. */
enum { PIPE_BYTES = 1 << 20 };

enum { STATUS_SAVED = 85, STATUS_FAILED = 125 };

/* What it was called with. */
struct options {
  const char *criu, *guard;
  const char *images;   /* a new image is left in its subdirectory "commit" */
  const char *source;   /* the image to resume from, if there is one */
  const char *private_dir;  /* NULL: nothing but the program travels */
  char *directory;      /* where it is to begin */
  bool shares_directory; /* every machine that runs the job sees the same directory there */
  const char *export;   /* a directory on the mount of the home's files; NULL: there is no mount */
  char *input_file;     /* the file that is its standard input; NULL: it is none */
  bool is_root;            /* the machine's own: no user namespace is needed */
  char **argv;
};

/* How the outer process and the inner one talk: one record a packet. */
struct message {
  enum { FORWARD_SIGNAL, JOB_EXITED } type;
  int value; /* a signal's number; how it has ended, as wait(2) says it */
};

/* inside.c */

/* Runs as the first process of the new namespaces. */
_Noreturn void supervisor_run(const struct options *options, int outer_fd);

/* probe.c: moves a small program here, to see whether it can be done; says so in a line, or why not and what cures it */

int probe(const struct options *options);

/* Where the program lies that is meant, as execvp(3) looks for it: PATH_MAX bytes; the errno that tells most, or 0. */
int find_program(const char *name, char *path);

/* answers.c: lines to the daemon */

void reply(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Returns when all of them have been read, or nobody reads them any more. */
void await_replies_read(void);
/* An unchanging reason, or one that is good until the next call. */
const char *errno_message(const char *context, int error);

/* processes.c: the job's processes, which are all in the PID namespace except this supervisor */

#define SIGNAL_BIT(number) (1ull << ((number) - 1))

struct stopped {
  LIST(pid_t) pids;
};

/* Reads /proc/PROCESS/NAME as far as it fits; "" if it does not exist. */
void read_proc_file(pid_t process, const char *name, char *text, size_t capacity);
/* Returns a field of /proc/THREAD/status, or 0. */
uint64_t status_number(pid_t thread, const char *field, int base);
/* Returns the state letter of /proc/THREAD/stat; 'X' if the thread is gone. */
char state_of(pid_t thread);
pid_t parent_of(pid_t process);
/* These return the sum of the action's results. */
int each_process(int (*action)(pid_t));
int each_thread(int (*action)(pid_t));
int each_thread_of(pid_t process, int (*action)(pid_t));
/* Counts the different signals that are pending for each thread, except those that a stop causes. */
int count_pending_signals(void);
#define NOT_STOPPED "timed out pausing a process of the job; it may be blocked on disk I/O"

/* Stops every running process and adds it to the list. Returns false if one does not stop. */
bool stop_all(struct stopped *stopped);
/*
 * Waits for stops that are under way: a thread that was restored or traced is runnable until it next gets a CPU.
 * stop_all would take such a process for a running one, and resume it later even if the job itself had stopped it.
 */
bool await_stop(void);
/* Each dump leaves an extra SIGSTOP pending. To get past it, the next dump would discard one of the job's own signals. */
void discard_stop_signals(void);
/* Resumes the listed processes and empties the list. */
void resume_all(struct stopped *stopped);

/*
 * The functions below that return a string return NULL on success, and otherwise the reason for the user. Notes are
 * lines of the file "live" in an image. A function that reads one gets the line without its first word.
 */

struct snapshot;

/* checkpoint.c: on success the job is stopped and the snapshot describes it. The caller resumes the job either way. */

const char *prepare_checkpoint(const struct options *options, bool includes_locks, struct stopped *stopped, struct snapshot *snapshot);

/* mount.c: both run while the job is stopped */

/* Executes a command of the mount's AttemptLifecycle. */
const char *mount_command(const char *export, const char *line);
/* Starts the home's undo records for an image, and writes their name to its file "mark". */
const char *mount_mark(const char *export, const char *image);

/* locks.c: parking and adopting run while the job is stopped */

const char *locks_park(const char *export, const char *image, const struct snapshot *snapshot);
const char *locks_check_host(const struct options *options);
const char *locks_adopt(const struct options *options, bool *is_stale);

/* obstacles.c, sockets.c */

const char *permanent_obstacle(const struct snapshot *snapshot);
const char *transient_obstacle(const struct snapshot *snapshot);
bool has_unmovable_connection(const struct snapshot *snapshot);
/* Explains CRIU's refusal of a Unix socket. */
const char *external_socket_obstacle(const struct snapshot *snapshot);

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

/* attributes.c: restore while the job is still stopped */

void attributes_write_notes(FILE *notes, const struct snapshot *snapshot);
void attributes_read_wipe_on_fork(const char *words);
void attributes_read_scheduling(const char *words);
const char *attributes_restore(void);

/* timerfds.c: both run while the job is stopped */

void timerfds_prepare(const struct snapshot *snapshot);
void timerfds_restore(void);

/* files.c: is_stale is set if the job has changed a file since, so that no machine can restore the image */

void files_write_notes(FILE *notes, const struct snapshot *snapshot, const char *job_directory);
bool files_read_note(char *words);
bool files_read_legacy_note(const char *words);
const char *files_restore(const char *shared_directory, bool *is_stale);

/* scratch.c */

void scratch_write_notes(FILE *notes, const struct snapshot *snapshot, int64_t job_started_ns, const char *working_directory);
bool scratch_read_note(char *words);
const char *scratch_check(void);

/* libraries.c */

/* Whether a file comes with the operating system. Users keep files elsewhere identical themselves. */
bool is_system_path(const char *path);
bool libraries_write(FILE *notes, const char *image, const struct snapshot *snapshot, const char *base_image);
bool libraries_read_note(char *words);
bool libraries_read_legacy_note(const char *words, const char *image);
const char *libraries_restore(const char *image);
bool libraries_is_redirected(const char *path);
void libraries_clear(void);

/* criu_files.c: the edits take effect together */

void criu_accept_any_size(const char *path);
void criu_redirect(const char *path, const char *new_path);
bool criu_apply_edits(const char *images);
uint64_t read_varint(const uint8_t **cursor, const uint8_t *end);

/* tree.c */

const char *tree_write_manifest(const char *root, const char *manifest);
void tree_reduce(const char *root, const char *manifest);
const char *tree_rebuild(const char *root, const char *manifest);

/* memory.c: large memory goes past CRIU */

/* Before CRIU dumps: it writes no pages of processes. Returns for how many, or -1. */
int memory_skip_pages(const char *images);
/* Afterwards: writes what has changed since an older image. */
bool memory_write(const char *images, const char *base_image, int skipped);
/* Before CRIU restores: leaves to it what it has to do itself. */
bool memory_prepare(const char *images);
/* Afterwards, while all still stand still. */
bool memory_fill(void);

/* Returns where the older image of the last memory_write holds a file, or -1. */
int64_t base_image_offset(const char *name);
/* The open older image, between memory_prepare and memory_fill. */
int base_image_descriptor(void);

/* images.c: an image is a directory with CRIU's files and Mosey's own */

struct image {
  pid_t last_pid;
  int64_t monotonic_ns, boottime_ns; /* as the job saw them */
  int64_t started_ns;                /* when the job first started, on the real-time clock */
  char streams[3][64];               /* the names of the standard streams that are pipes, else "" */
  struct stopped stopped;
  bool is_stale; /* set by a restore that can succeed on no machine */
};

/* What the daemon has asked for. */
struct image_request {
  bool kills_job;              /* the job is killed afterwards */
  bool includes_libraries; /* the image must also work with other builds of the system's libraries */
  bool includes_locks;     /* the next host mounts the home's files too */
  const char *base_image;      /* the path of an image that this one may build on, or NULL */
};

bool image_exists(const char *directory);
const char *image_write(const struct options *options, pid_t root, struct image *image, const struct snapshot *snapshot, struct image_request request,
                        int input);
/* Completes the image of a job that has been killed, by moving its private directory in. */
const char *image_move_private_dir(const struct options *options);
const char *image_read(const char *directory, struct image *image);
const char *image_restore(const struct options *options, struct image *image, const int streams[3], pid_t *root);
bool restore_unread_input(const char *images, int stream);
/* It is in memory again. */
void image_delete(const struct options *options);
void delete_tree(const char *path, const struct options *options);
bool copy_file(const char *from, const char *to);

/* clocks.c */

/* Lets the job's clocks continue from the image. This is only possible before the first child is forked. */
const char *clocks_restore(const struct image *image);
void clocks_save(struct image *image);

#endif
