#define _GNU_SOURCE
#include "tracee.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/audit.h>
#include <signal.h>
#include <sys/ptrace.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>

/* Linux 5.3 has these, but older headers lack them. */
enum { GET_SYSCALL_INFO = 0x420e, GET_SIGNAL_MASK = 0x420a, SET_SIGNAL_MASK = 0x420b, INFO_EXIT = 2 };

struct syscall_info {
  uint8_t operation, unused[3];
  uint32_t architecture;
};

static enum stop classify(struct tracee *tracee, int status) {
  if (status >> 16) return STOP_INTERRUPT;
  tracee->signal = WSTOPSIG(status);
  if (tracee->signal != (SIGTRAP | 0x80)) return STOP_SIGNAL;
  struct syscall_info info = {0};
  ptrace((int)GET_SYSCALL_INFO, tracee->id, sizeof info, &info);
  return info.operation == INFO_EXIT ? STOP_CALL_EXIT : info.architecture == AUDIT_ARCH_X86_64 ? STOP_CALL_ENTRY : STOP_FOREIGN_CALL_ENTRY;
}

enum stop tracee_wait(struct tracee *tracee) {
  while (!tracee->is_dead) {
    int status;
    pid_t id = waitpid(-1, &status, __WALL | __WNOTHREAD);
    if (id == tracee->id && WIFSTOPPED(status)) return classify(tracee, status);
    tracee->is_dead = id == tracee->id || (id < 0 && errno != EINTR);
    if (id < 0 && !tracee->is_dead && tracee->on_tick) tracee->on_tick(tracee->context);
  }
  return STOP_DEAD;
}

/* A request fails only if the thread is being killed, which the wait then reports. */
enum stop tracee_resume(struct tracee *tracee, int request, int signal) {
  if (!tracee->is_dead) ptrace(request, tracee->id, 0, (uintptr_t)signal);
  tracee->has_received_stop |= signal == SIGSTOP;
  return tracee_wait(tracee);
}

bool tracee_run_to(struct tracee *tracee, enum stop wanted) {
  for (int signal = 0;;) {
    /* Any other stop cancels a requested interrupt. */
    if (wanted == STOP_INTERRUPT) ptrace(PTRACE_INTERRUPT, tracee->id, 0, 0);
    enum stop stop = tracee_resume(tracee, PTRACE_SYSCALL, signal);
    if (stop == wanted || stop == STOP_DEAD) return stop == wanted;
    signal = stop == STOP_SIGNAL ? tracee->signal : 0;
  }
}

bool tracee_open_memory(struct tracee *tracee) {
  tracee->memory = proc_open(tracee->id, "mem", O_RDWR);
  tracee->pagemap = proc_open(tracee->id, "pagemap", O_RDONLY);
  return tracee->memory >= 0 && tracee->pagemap >= 0;
}

void tracee_close_memory(struct tracee *tracee) {
  if (tracee->memory >= 0) close(tracee->memory);
  if (tracee->pagemap >= 0) close(tracee->pagemap);
  tracee->memory = tracee->pagemap = -1;
}

void tracee_enter_call(struct tracee *tracee, uint64_t number, const uint64_t arguments[6]) {
  struct user_regs_struct registers = tracee->registers;
  registers.rip = tracee->syscall_address;
  registers.orig_rax = ~0ULL;
  registers.rax = number;
  registers.rdi = arguments[0];
  registers.rsi = arguments[1];
  registers.rdx = arguments[2];
  registers.r10 = arguments[3];
  registers.r8 = arguments[4];
  registers.r9 = arguments[5];
  tracee_set_registers(tracee, &registers);
  tracee_run_to(tracee, STOP_CALL_ENTRY);
}

int64_t tracee_finish_call(struct tracee *tracee) {
  struct user_regs_struct registers;
  return tracee_run_to(tracee, STOP_CALL_EXIT) && tracee_get_registers(tracee, &registers) ? (int64_t)registers.rax : -ESRCH;
}

bool tracee_get_registers(struct tracee *tracee, struct user_regs_struct *registers) { return ptrace(PTRACE_GETREGS, tracee->id, 0, registers) == 0; }

bool tracee_set_registers(struct tracee *tracee, const struct user_regs_struct *registers) { return ptrace(PTRACE_SETREGS, tracee->id, 0, registers) == 0; }

uint64_t tracee_get_mask(struct tracee *tracee) {
  uint64_t blocked = 0;
  ptrace((int)GET_SIGNAL_MASK, tracee->id, sizeof blocked, &blocked);
  return blocked;
}

void tracee_set_mask(struct tracee *tracee, uint64_t blocked) { ptrace((int)SET_SIGNAL_MASK, tracee->id, sizeof blocked, &blocked); }

size_t tracee_peek_some(struct tracee *tracee, uint64_t address, void *data, size_t size) {
  ssize_t count = process_vm_readv(tracee->id, &(struct iovec){data, size}, 1, &(struct iovec){(void *)address, size}, 1, 0);
  return (size_t)MAX(count, 0);
}

bool tracee_peek(struct tracee *tracee, uint64_t address, void *data, size_t size) { return tracee_peek_some(tracee, address, data, size) == size; }

bool tracee_poke(struct tracee *tracee, uint64_t address, const void *data, size_t size) {
  return process_vm_writev(tracee->id, &(struct iovec){(void *)data, size}, 1, &(struct iovec){(void *)address, size}, 1, 0) == (ssize_t)size;
}

bool tracee_read(struct tracee *tracee, uint64_t address, void *data, size_t size) {
  return tracee_peek(tracee, address, data, size) || pread(tracee->memory, data, size, (off_t)address) == (ssize_t)size;
}

bool tracee_write(struct tracee *tracee, uint64_t address, const void *data, size_t size) {
  return tracee_poke(tracee, address, data, size) || pwrite(tracee->memory, data, size, (off_t)address) == (ssize_t)size;
}
