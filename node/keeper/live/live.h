/* What the files of mosd-live share. What it does is described in mosd-live.c. */
#ifndef MOSEY_LIVE_H
#define MOSEY_LIVE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/types.h>

/* Within the namespaces of a program, the same on every node: */
#define SHARED "/dev/shm"              /* memory files; they travel */
#define OWN SHARED "/.mosey"           /* what is Mosey's there */
#define GUARD OWN "/guard"             /* the same bytes wherever it goes on, so it travels too */
#define INPUT OWN "/stdin"             /* the file that is its standard input */
#define NOTES OWN "/run"               /* what CRIU has learnt of this machine's kernel */
#define NOTES_OUTSIDE SHARED "/mosey-%u" /* where they are without these namespaces, by user */
#define NAMED SHARED "/.named"         /* files of shared memory whose own have no name any more */
#define TRAVELS SHARED "/job"          /* the directory that travels with it, which lies on a disk */

/* A pipe as large as anybody may have one: all input fits that a daemon has sent ahead. */
enum { PIPE_BYTES = 1 << 20 };

enum { STATUS_SAVED = 85, STATUS_FAILED = 125 };

/* What it was called with. */
struct wish {
  const char *criu, *guard;
  char *images;         /* where an image is found, and left */
  const char *travels;  /* NULL: nothing but the program travels */
  char *directory;      /* where it is to begin */
  char *input_file;     /* the file that is its standard input; NULL: it is none */
  bool root;            /* the machine's own: no user namespace is needed */
  char **words;
};

/* How the outer process and the inner one talk: one record a packet. */
struct word {
  enum { SIGNAL_IT, HAS_ENDED } what;
  int value; /* a signal's number; how it has ended, as wait(2) says it */
};

/* inside.c */

/* Runs as the first process of the new namespaces. */
_Noreturn void inside(const struct wish *wish, int outer);

/* probe.c: moves a small program here, to see whether it can be done; says so in a line, or why not and what cures it */

int probe(const struct wish *wish);

/* Where the program lies that is meant, as execvp(3) looks for it: PATH_MAX bytes; the errno that tells most, or 0. */
int find_program(const char *name, char *path);

/* answers.c: lines to the daemon */

void answer(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Returns when all of them have been read, or nobody reads them any more. */
void await_answers_taken(void);
/* An unchanging reason, or one that is good until the next call. */
const char *because(const char *what, int error);

/* processes.c: all that run in the namespaces but this one */

struct stopped {
  pid_t *pids;
  size_t count, capacity;
};

/* The text of /proc/PROCESS/NAME, as much as there is room for; "" when there is none. */
void read_about(pid_t process, const char *name, char *text, size_t room);
/* 0 when there is no such process. */
pid_t parent_of(pid_t process);
int each_process(int (*act)(pid_t));
int each_thread(int (*act)(pid_t));
/* Stops whoever is awake, each with exactly one signal; false when somebody does not stop. */
bool stop_all(struct stopped *stopped);
/* Lets those go on that were stopped. */
void let_go_on(struct stopped *stopped);
void note_stopped(struct stopped *stopped, pid_t pid);
/* Why they can't be moved, in a user's words; or NULL. */
const char *obstacle(void);

/* repairs.c: what CRIU does not do for whoever has no rights; all are stopped */

/* Sets waits back onto their system call: else they end early. */
int mend_wait(pid_t thread);
/* Gives a name to shared memory that has none any more, and takes the text of files that are gone into memory. */
int mend_mappings(pid_t process);
/* Whether to take the system's libraries and programs into memory, too, also those being loaded: so they travel. */
extern bool carries;
bool is_of_system(const char *path);
/* Sets timers going that had expired and were not read. */
int mend_timers(pid_t process);

/*
 * CRIU brings an orphan back below a helper that ends, when the guard does not adopt anybody yet; the orphan would be
 * in no later image. So the guard is made to as soon as it is there. CRIU has stopped itself; returns how it ended.
 */
int watch_restore(pid_t criu);

/* memory.c: large memory goes past CRIU */

/* Before CRIU dumps: it writes no pages of processes. Returns for how many, or -1. */
int memory_hide(const char *images);
/* Afterwards: writes what has changed since an older image. */
bool memory_write(const char *images, const char *older_image, int hidden);
/* Before CRIU restores: leaves to it what it has to do itself. */
bool memory_prepare(const char *images);
/* Afterwards, while all still stand still. */
bool memory_fill(void);

/* images.c: an image is a directory with what CRIU writes and what is beside it */

enum { OPEN_FILES_MAX = 64 };

struct open_file {
  int fd;
  char *name; /* without its first slash, as CRIU has it */
};

struct program {
  int number;
  char *path;
};

struct image {
  pid_t last_pid;
  int64_t monotonic_ns, boottime_ns; /* as the program saw them */
  char streams[3][64];               /* which pipes they were, "" for none */
  struct stopped stopped;
  struct open_file open_files[OPEN_FILES_MAX];
  size_t open_count;
  struct program programs[OPEN_FILES_MAX];
  size_t program_count;
  const char *stale;                 /* why it is of no use any more; or NULL */
};

/* files.c: those that were being written, and the programs that run */

void note_files(FILE *notes);
/* Copies the system's programs that run into this directory, and notes which they are. */
bool carry_programs(const char *directory, FILE *notes);
void note_program(const char *words, struct image *image);
/* Those that are others here come from the image. */
void bring_programs(const char *directory, struct image *image);
/* Makes one as it was, by what was noted of it; returns why that can't be, or NULL. */
const char *put_file_back(const char *words, struct image *image);

bool image_exists(const char *directory);
/* NULL, or why not. */
/* OLDER: the path of an image that this one may build on, or NULL. */
const char *image_write(const struct wish *wish, pid_t root, struct image *image, bool ends, int input, const char *older);
const char *image_read(const char *directory, struct image *image);
const char *image_restore(const struct wish *wish, struct image *image, const int streams[3], pid_t *root);
bool put_input_back(const char *images, int stream);
/* It is in memory again. */
void image_delete(const struct wish *wish);
void delete_all(const char *path, const struct wish *wish);
bool copy_file(const char *from, const char *to);

#endif
