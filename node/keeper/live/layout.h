/*
 * A job's layout says which scratch directories it sees. Programs name scratch files after their PIDs, so a job that has
 * its own PIDs on another node must not share that node's /tmp.
 *
 *   layout    /tmp        /dev/shm    PIDs                                  root
 *   SANDBOX   the host's  private     private                               /dev/shm
 *   PLAIN     the host's  the host's  the host's, until the first restore   TASK_DIR/private
 *   MIGRATED  private     private     private                               TASK_DIR/private
 *
 * A PLAIN job becomes MIGRATED when it is restored without its host's scratch files. Its TASK_DIR, /tmp/mosey-task-XXXXXX,
 * holds $TMPDIR and $XDG_RUNTIME_DIR. The root is a tmpfs that only the job sees. All these paths stay the same on every node.
 *
 * A private directory covers the host's. That also happens to /var/tmp and to a sandbox's /tmp, once copies of their files
 * have migrated with the job (local_files.h).
 */
#ifndef MOSEY_LIVE_LAYOUT_H
#define MOSEY_LIVE_LAYOUT_H

#include "util.h"

#define TMP_DIR "/tmp"
#define SHM_DIR "/dev/shm"
#define VAR_TMP_DIR "/var/tmp"
#define TASK_DIR_PREFIX TMP_DIR "/mosey-task-"
#define HOST_CACHE_DIR SHM_DIR "/mosey-%u" /* CRIU's cache of this kernel's features, per uid */

/* Images store these numbers. */
enum layout_kind { SANDBOX, PLAIN, MIGRATED };

extern struct layout {
  enum layout_kind kind;
  const char *task_dir; /* the parent of $TMPDIR; in a sandbox, this is private_dir */
  const char *root;
  const char *private_dir;  /* a bind mount of the job's directory on the node's disk */
  const char *replacements; /* for deleted files and for libraries */
  const char *internal_dir; /* does not migrate, and holds the following four */
  const char *guard;        /* is added to each image, because a restore needs the identical binary */
  const char *input;        /* a bind mount of the job's stdin file */
  const char *criu_cache;   /* a bind mount of HOST_CACHE_DIR */
  const char *left_file;    /* stands for the files that have stayed on an earlier host */
} layout;

enum { SCRATCH_DIRECTORY_COUNT = 3 };
extern const char *const SCRATCH_DIRECTORIES[SCRATCH_DIRECTORY_COUNT];

/* A sandbox has no task_dir. */
void layout_set(enum layout_kind kind, const char *task_dir);

bool is_scratch_directory(const char *path);
/* Returns the entry of a scratch directory that is or contains the path, as format does; NULL if there is none. */
const char *scratch_entry_of(const char *path);
/* These two refer to the scratch directory that is or contains the path. */
void layout_cover(const char *path);
bool is_covered(const char *path);
/* Records an entry that is the host's although its directory is covered. */
void layout_show(const char *entry);
/* The entries that are the job's although their directory is not covered. */
extern struct strings adopted_entries;

/* Whether the file migrates with the job. */
bool is_private_path(const char *path);
/* Whether the file is also out of the reach of other programs. */
bool is_hidden_path(const char *path);
/* Whether a private file is saved with the directory that contains it. The job's mounts are not. */
bool is_saved_with_parent(const char *path);

#endif
