/*
 * guard FD FILE NAME ARGUMENT...
 *
 * The guard is the root of the process tree that CRIU dumps and restores. It runs FILE with NAME as argv[0], adopts
 * orphans so that they migrate too, and exits with the program's status. FD is closed if the exec succeeds, and
 * receives the errno otherwise. Every image contains the guard, so it is built without a C library.
 */
#include "../src/task_pid.h"

#include <asm/unistd.h>
#include <linux/prctl.h>

enum { SIGNALS = 64, SIGCHLD = 17, SIGKILL = 9, SIG_SETMASK = 2, F_SETFD = 2, FD_CLOEXEC = 1, ENOEXEC = 8, RLIMIT_CORE = 4 };

static long raw_syscall(long number, long a, long b, long c, long d) {
  long result;
  register long fourth __asm__("r10") = d;
  __asm__ volatile("syscall" : "=a"(result) : "a"(number), "D"(a), "S"(b), "d"(c), "r"(fourth) : "rcx", "r11", "memory");
  return result;
}

/* vfork(2) saves a copy of the address space. The child must not return from a function that the parent is in. */
__attribute__((always_inline)) static inline long share_memory_until_exec(void) {
  long result;
  __asm__ volatile("syscall" : "=a"(result) : "a"((long)__NR_vfork) : "rcx", "r11", "memory");
  return result;
}

static void set_signal_mask(unsigned long signals) { raw_syscall(__NR_rt_sigprocmask, SIG_SETMASK, (long)&signals, 0, sizeof signals); }

static _Noreturn void exit_group(int status) {
  while (1) raw_syscall(__NR_exit_group, status, 0, 0, 0);
}

/* A script without "#!" is run by the shell, as in execvp(3). */
__attribute__((noinline)) static _Noreturn void exec_program(int error_fd, char **argv, char **envp) {
  raw_syscall(__NR_setsid, 0, 0, 0, 0);
  raw_syscall(__NR_prctl, PR_SET_PDEATHSIG, SIGKILL, 0, 0);
  raw_syscall(__NR_fcntl, error_fd, F_SETFD, FD_CLOEXEC, 0);
  set_signal_mask(0);
  fill_in_task_pid(envp, raw_syscall(__NR_getpid, 0, 0, 0, 0));
  int error = (int)-raw_syscall(__NR_execve, (long)argv[0], (long)(argv + 1), (long)envp, 0);
  if (error == ENOEXEC) {
    argv[1] = argv[0];
    argv[0] = (char *)"/bin/sh";
    error = (int)-raw_syscall(__NR_execve, (long)argv[0], (long)argv, (long)envp, 0);
  }
  raw_syscall(__NR_write, error_fd, (long)&error, sizeof error, 0);
  exit_group(127);
}

static _Noreturn void exit_by_signal(int signal) {
  long zero_limit[2] = {0, 0}, default_action[4] = {0, 0, 0, 0};
  raw_syscall(__NR_prlimit64, 0, RLIMIT_CORE, (long)zero_limit, 0); /* only the program may dump core, not the guard */
  raw_syscall(__NR_rt_sigaction, signal, (long)default_action, 0, sizeof(long));
  set_signal_mask(0);
  raw_syscall(__NR_kill, raw_syscall(__NR_getpid, 0, 0, 0, 0), signal, 0, 0);
  exit_group(128 + signal);
}

__attribute__((used)) static _Noreturn void guard(long *stack) {
  long argc = stack[0];
  char **argv = (char **)(stack + 1), **envp = argv + argc + 1;
  int error_fd = 0;
  for (char *digit = argv[1]; *digit; digit++) error_fd = error_fd * 10 + *digit - '0';
  raw_syscall(__NR_prctl, PR_SET_CHILD_SUBREAPER, 1, 0, 0);
  set_signal_mask(~0ul); /* signals sent to the whole tree are meant for the program */
  char *arguments_start = argv[1], *arguments_end = argv[argc - 1];
  while (*arguments_end) arguments_end++;
  long program = share_memory_until_exec();
  if (program == 0) exec_program(error_fd, argv + 2, envp);
  /* "pgrep -f" must not find the program twice. */
  for (volatile char *byte = arguments_start; byte < arguments_end; byte++) *byte = 0;
  for (int fd = 0; fd <= error_fd; fd++) raw_syscall(__NR_close, fd, 0, 0, 0); /* the guard must not keep the program's pipes open */
  int status = 127 << 8;
  long reaped = 0;
  while (program > 0 && reaped != program) reaped = raw_syscall(__NR_wait4, -1, (long)&status, 0, 0);
  if (status & 127) exit_by_signal(status & 127);
  exit_group(status >> 8 & 255);
}

__asm__(".globl _start\n_start:\n  xor %ebp, %ebp\n  mov %rsp, %rdi\n  and $-16, %rsp\n  call guard\n");
