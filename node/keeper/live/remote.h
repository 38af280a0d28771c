/* Executes system calls inside a stopped thread of the job, with ptrace. x86-64 only. */
#ifndef MOSEY_LIVE_REMOTE_H
#define MOSEY_LIVE_REMOTE_H

#include "util.h"

#include <sys/user.h>

enum { USER_CODE_SEGMENT = 0x33 }; /* of 64-bit code */

struct remote {
  pid_t thread;
  struct user_regs_struct registers; /* restored by remote_end */
  uint64_t signal_mask;              /* restored by remote_end */
  uint64_t sequence_address;         /* of the thread's rseq_cs, or 0 */
  uint64_t sequence;                 /* its value, restored by remote_end */
  uint64_t syscall_instruction;
  uint64_t scratch; /* a page for arguments, mapped on first use */
};

/* Attaches to a stopped thread. After PTRACE_DETACH the thread stops again by itself. */
bool attach(pid_t thread, long options);
void detach(pid_t thread);

/* Returns the address of an attached thread's struct rseq, 0 if it has none, or -1 before Linux 5.13. */
long rseq_address(pid_t thread);

/* The kernel keeps each thread's CPU number in the process's memory, which must be replaced only between these two calls. */
bool rseq_unregister(pid_t process);
bool rseq_register_again(void);

/* A read of a page or more also reaches memory that the process has protected. */
bool read_memory(pid_t thread, uint64_t address, void *to, size_t size);
bool write_memory(pid_t thread, uint64_t address, const void *from, size_t size);

/* Copies within a process, also to and from memory that it has protected. */
bool copy_memory(pid_t process, uint64_t from, uint64_t to, uint64_t size);

bool remote_begin(struct remote *remote, pid_t thread);
/* Returns the call's result, or a negative errno. Missing arguments are zero. */
#define REMOTE_CALL(remote, number, ...) remote_call(remote, number, (long[6]){__VA_ARGS__})
long remote_call(struct remote *remote, long number, const long arguments[6]);
/* Copies up to a page into the thread and returns its address there, or 0. Each call replaces the previous data. */
long remote_argument(struct remote *remote, const void *data, size_t size);
long remote_open(struct remote *remote, const char *path, int flags);
void remote_end(struct remote *remote);

/*
 * Waits for a "criu restore" that has stopped itself before exec, and returns its wait status. CRIU recreates an orphan
 * below a helper that exits before the guard is a subreaper again, so the orphan would be missing from later images.
 * This makes the guard a subreaper as soon as CRIU forks it.
 */
int watch_restore(pid_t criu);

#endif
