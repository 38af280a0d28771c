/*
 * The process of mosrun --spread. Its main thread samples the command, and each slot has a thread, which traces one process at a time.
 *
 *   command.c     runs the command, and passes signals and its exit status on
 *   census.c      samples the command's processes, and chooses those that leave
 *   pool.c        accepts slots, and lends them to those processes
 *   broker.c      asks mosrun's Java side for slots
 *   summary.c     counts where the CPU time was spent, and why
 *   supervisor.c  connects them
 */
#ifndef MOSEY_SPREAD_SUPERVISOR_H
#define MOSEY_SPREAD_SUPERVISOR_H

#include "deputy.h"

#include <signal.h>

/* lock.c */

/* Protects the state of census.c, pool.c and summary.c. It is never held during a visit. */
void lock_state(void);
void unlock_state(void);

/* command.c */

struct command {
  pid_t reaper; /* the parent of the command and of its orphans */
  int channel;  /* readable once the command has exited */
};

struct command_exit {
  int status; /* as from waitpid */
  int64_t cpu_micros;
};

/* Replaces this process. */
_Noreturn void command_execute(char **arguments);
/* Runs before any thread starts. The command gets the given signal mask, and all of this process's descriptors. */
struct command command_start(char **arguments, const sigset_t *mask);
/* Passes a signal on, unless it was sent to the whole process group. */
void command_forward(struct command command, int signal);
struct command_exit command_read_exit(struct command command);

/* census.c: the caller holds the lock */

struct demand {
  int slots;
  uint64_t memory_bytes; /* of each */
};

void census_set_up(bool is_forced);
struct demand census_take(pid_t root);
/* Returns a process that should leave for such a slot, or 0. Sets *is_too_small if one would need a larger slot. */
pid_t census_claim(uint64_t slot_bytes, bool *is_too_small);
void census_record(pid_t process, const struct visit_result *result);
const char *census_name_of(pid_t process);
void census_note_trip(int64_t micros);
void census_signal_all(int signal);

/* pool.c: the caller does not hold the lock */

/* Returns the socket, or -1. */
int pool_listen(const char *address, const uint8_t key[TLS_KEY_BYTES], bool is_forced, unsigned *port);
void pool_accept(int listener);
/* While paused, slots send their processes back and end. */
void pool_pause(bool is_paused);

struct pool_status {
  int slots, idle_slots, visits;
  bool has_failed; /* a process had to be killed */
};

struct pool_status pool_status(void);

/* broker.c: thread-safe */

void broker_start(char **arguments);
/* Returns the descriptor from which broker_read reads, or -1 once the broker has ended. */
int broker_output(void);
/* Returns the next complete line that has arrived, or NULL. Only the main thread calls this. */
char *broker_read(void);
__attribute__((format(printf, 1, 2))) void broker_send(const char *format, ...);
/* Lets the broker withdraw the pending slots. */
void broker_stop(void);

/* summary.c: the caller holds the lock */

void summary_add_home(enum reason reason, int64_t cpu_micros);
void summary_add_visit(const char *node, const char *program, pid_t process, const struct visit_result *result);
void summary_set_job(const char *id);
/* Explains a lack of slots. */
void summary_set_problem(const char *text);
void summary_print(int64_t home_cpu_micros);

/* supervisor.c */

_Noreturn void supervise(char **broker_arguments, char **command_arguments);

#endif
