/* Controls a traced thread: the deputy on the home, or the copy in a slot. The calling thread must have started its ticks. */
#ifndef MOSEY_SPREAD_TRACEE_H
#define MOSEY_SPREAD_TRACEE_H

#include "util.h"

#include <sys/user.h>

#define SIGNAL_BIT(signal) (1ULL << ((signal) - 1))
#define ALL_SIGNALS (~0ULL)

/* The kernel's internal results of an interrupted call, which only a tracer sees. */
enum { ERESTARTSYS = 512, ERESTARTNOINTR, ERESTARTNOHAND, ERESTART_RESTARTBLOCK = 516, SYSCALL_BYTES = 2 };

enum stop { STOP_DEAD, STOP_CALL_ENTRY, STOP_FOREIGN_CALL_ENTRY, STOP_CALL_EXIT, STOP_INTERRUPT, STOP_SIGNAL };

struct tracee {
  pid_t id;
  int memory, pagemap;               /* its files in /proc */
  uint64_t syscall_address;          /* of a system call instruction */
  struct user_regs_struct registers; /* an injected call gets those that it does not set */
  int signal;                        /* of the latest STOP_SIGNAL */
  bool is_dead;
  bool has_received_stop;     /* SIGSTOP cannot be blocked, and takes effect once tracing ends */
  void (*on_tick)(void *context); /* runs while the tracer waits */
  void *context;
};

/* Waits for the next stop. Reaps the other threads of a process that dies. */
enum stop tracee_wait(struct tracee *tracee);
enum stop tracee_resume(struct tracee *tracee, int request, int signal);
/* Resumes until such a stop, and passes on the signals that are not blocked. Returns false if the thread has died. */
bool tracee_run_to(struct tracee *tracee, enum stop wanted);
bool tracee_open_memory(struct tracee *tracee);
void tracee_close_memory(struct tracee *tracee);

void tracee_enter_call(struct tracee *tracee, uint64_t number, const uint64_t arguments[6]);
int64_t tracee_finish_call(struct tracee *tracee);
/* Makes the thread execute a system call, and returns its result or a negative error number. */
#define INJECT(tracee, number, ...) (tracee_enter_call(tracee, number, (const uint64_t[6]){__VA_ARGS__}), tracee_finish_call(tracee))

bool tracee_get_registers(struct tracee *tracee, struct user_regs_struct *registers);
bool tracee_set_registers(struct tracee *tracee, const struct user_regs_struct *registers);
uint64_t tracee_get_mask(struct tracee *tracee);
void tracee_set_mask(struct tracee *tracee, uint64_t blocked);

/* These obey the memory's protection. The first returns the number of bytes before an unreadable page. */
size_t tracee_peek_some(struct tracee *tracee, uint64_t address, void *data, size_t size);
bool tracee_peek(struct tracee *tracee, uint64_t address, void *data, size_t size);
bool tracee_poke(struct tracee *tracee, uint64_t address, const void *data, size_t size);
/* These override it. */
bool tracee_read(struct tracee *tracee, uint64_t address, void *data, size_t size);
bool tracee_write(struct tracee *tracee, uint64_t address, const void *data, size_t size);

#endif
