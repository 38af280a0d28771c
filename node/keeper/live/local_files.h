/*
 * Keeps a job from losing the files that it has on its host's own disks. Linux does not record who wrote a file, so
 * every change that the job's user could have made since the job arrived counts as the job's.
 *
 *   mount_table.c  tells local file systems from remote ones
 *   identity.c     decides whether a path leads to the same file as at the checkpoint
 *   changes.c      walks the local directories in search of changes
 *   watches.c      observes that the job has not used a directory, whose changes then do not count
 *   named_paths.c  searches the job's memory for paths, which can only add to the reasons for staying
 *   scratch.c      chooses the files in /tmp, /var/tmp and /dev/shm that an image carries, in the format of bundle.c
 *   copies.c       gives a restored job those copies, or the originals
 *   host_files.c   lists the host's entries that the job still sees beside the copies
 *   disks.c        finds the changes elsewhere, which pin the job to nodes that see the same directory (pins.c)
 */
#ifndef MOSEY_LIVE_LOCAL_FILES_H
#define MOSEY_LIVE_LOCAL_FILES_H

#include "live.h"
#include "snapshot.h"

/* mount_table.c: no function accesses a mounted file system, which could hang */

struct mount_entry {
  int id, parent;
  dev_t device; /* as /proc/PID/maps shows it */
  char *path;
  bool is_remote, is_read_only, is_btrfs;
  bool counts_writes; /* in write_bytes of /proc/PID/io */
};

void mount_table_read(void);
const struct mount_entry *mount_of(const char *path);
bool has_mounts_below(const char *directory);

/* identity.c */

struct identity {
  uint64_t inode, device;
  int64_t created_ns, modified_ns; /* created_ns is 0 if the file system does not record it */
  bool is_remote;
  bool is_complete; /* false in images of earlier releases, which have only the inode, and perhaps created_ns */
};

const char *node_name(void);
struct identity identity_of(const char *path, const struct stat *file);
void identity_write_note(FILE *notes, const char *name, struct identity identity);
bool identity_read_note(const char *words, struct identity *identity);
bool is_same_file(struct identity saved, const char *path, const struct stat *file);
/* These describe the machine on which an image was taken. */
void machine_write_note(FILE *notes);
bool machine_read_note(char *words);
const char *earlier_node_name(void);
bool is_same_boot(void);

/* changes.c */

void changes_set_up(const struct options *options);
/* Sets the time from which changes count, and renews the limit on the files that the walks examine. */
void changes_begin(int64_t since_ns);
bool changes_exceed_limit(void);
/* Whether the file migrates with the job, is the same on every host, or belongs to Mosey. */
bool is_portable(const char *path);
bool contains_portable(const char *directory);
bool is_system_directory(const char *path);
bool is_node_directory(const char *path);
bool may_write(const char *path, const struct stat *file);
bool is_changed(const char *path, const struct stat *file);
/*
 * Applies the action to a directory's entries until it returns true. Portable, read-only and system directories are left
 * out. The path is a buffer of PATH_MAX bytes, which is extended by each entry's name.
 */
bool any_child(char *path, bool (*action)(char *path, const struct stat *file));
/* Includes everything below a directory. Also true once the limit is exceeded. */
bool has_changes(char *path, const struct stat *file);

/* watches.c */

/* Runs before any file of the job is opened. */
void watches_set_up(const struct options *options);
bool watches_add(const char *path);
/* These two enclose each period in which the job runs. In between, the supervisor may access the watched paths. */
void watches_arm(void);
void watches_read(void);
/* Records that the job has had a mount namespace of its own, in which watches observe nothing. */
void watches_distrust(void);
bool watch_has_fired(const char *path);
bool is_certainly_unused(const char *path);

/* named_paths.c */

/* Returns the existing files on local disks whose full paths are in the job's memory. The caller clears the list. */
struct strings named_paths_find(const struct snapshot *snapshot);

/* pins.c */

/* Lets the job resume only where the path leads to the same file. The reason is shown elsewhere, and can be NULL. */
void pins_add(const char *path, const char *reason);
bool is_pinned(const char *path);
void pins_write_notes(FILE *notes);
bool pins_read_note(const char *name, char *words);
const char *pins_check(void);

/* disks.c */

/* Pins the job to each changed directory in this tree. The path is a buffer of PATH_MAX bytes. Returns false. */
bool disks_examine_tree(char *path, const struct stat *file);
void disks_examine(const struct strings *named);

/* host_files.c */

/* Shows the path's entry of a scratch directory after a migration, if the target has it. */
void host_files_add(const char *path);
/* Shows an unchanged entry likewise, but a regular file only if it has the same size there. */
void host_files_add_older(const char *entry, const struct stat *file);
/* Refuses a target that lacks the path. */
void host_files_require(const char *path);
void host_files_write_notes(FILE *notes);
bool host_files_read_note(const char *name, char *words);
const struct strings *host_files_visible(const struct options *options);
const char *host_files_check(void);

/* bundle.c */

struct bundled_file {
  char *path;
  struct stat file;
  int64_t bytes;       /* without holes */
  const char *link_to; /* if set, the copy is a symbolic link to this path */
};

struct bundle {
  struct bundled_file *items; /* children come before their directory */
  size_t count;
};

int64_t data_bytes(const char *path, const struct stat *file);
/* Files that have vanished meanwhile are left out. */
const char *bundle_write(const char *image, const char *name, const struct bundle *bundle);
const char *bundle_extract(const char *image, const char *name, void (*on_extracted)(const char *path));
bool bundle_has_originals(const char *image, const char *name);

/* scratch.c */

/* The scratch files of a stopped job. If they cannot be carried, the bundle is empty and the obstacle is set. */
struct scratch {
  struct bundle bundle;
  struct bundle older;    /* small unchanged entries, which a private directory would otherwise lack */
  struct strings entries; /* the changed entries of the scratch directories */
  char *obstacle, *obstacle_path;
  char *first_left; /* a file that another program has written and that stays behind, or NULL */
};

/* The bytes that the job has written since it arrived: with any system call, and to file systems that count them. */
struct written {
  int64_t in_all, to_disks;
};

struct scratch scratch_survey(const struct snapshot *snapshot, const struct strings *named, struct written written);
void scratch_free(struct scratch *scratch);
bool scratch_has_changes(void);

/* copies.c */

/* Runs before the job's directories are mounted. */
void copies_set_up(void);
/* Files that change from now on may be the job's. */
void copies_mark_arrival(void);
/* Examines the host's disks, and adds the scratch files to the image. */
const char *copies_save(const char *image, const struct snapshot *snapshot, bool kills_job);
/* Whether earlier releases could not restore the private directories of the image that is being saved. */
bool copies_need_current_version(void);
void copies_write_notes(FILE *notes);
bool copies_read_note(const char *name, char *words);
/* Decides between the originals and the copies, and covers the directories for the latter. */
const char *copies_choose(const struct options *options, bool is_same_node, int64_t job_started_ns);
/* These two run once the directories are covered, and once the layout's root is mounted. */
const char *copies_extract(const char *image);
const char *copies_watch_left_files(void);
/* Returns why the job's result is unreliable if it has used a file that stayed behind, and otherwise NULL. */
const char *copies_missed_file(void);
/* After the job's exit: reports each copy that it has not changed, and notes the outdated originals. */
void copies_finish(void (*on_unchanged)(const char *path));

#endif
