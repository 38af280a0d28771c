/*
 * registers CASE: waits for a checkpoint with values in x87, SSE and (if available) AVX registers and a changed rounding
 * mode. Then it prints them, and calls functions that glibc binds lazily and selects by CPU. The CASE says where it waits:
 *
 *   plain      in the program
 *   handler    in a signal handler on an alternate stack, which has interrupted another handler
 *   small      in the program, with an alternate signal stack that only just fits this CPU
 *   resolver   in the dynamic loader
 *   wide       in a signal handler, with the values in AVX-512 registers
 *   away       until it runs on another model of CPU, as under mosrun --spread
 */
#include "wait.h"

#include <cpuid.h>
#include <fenv.h>
#include <math.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

int slowly_bound(void);

static const long before[4] = {11, 22, 33, 44};
static long after[4];

static void wait_in_handler(int number) {
  if (number == SIGUSR1) call_kernel(SYS_kill, call_kernel(SYS_getpid, 0, 0, 0), SIGUSR2, 0);
  else wait_for_go();
}

static void use_signal_stack(size_t size) {
  sigaltstack(&(stack_t){.ss_sp = malloc(size), .ss_size = size}, NULL);
  sigaction(SIGUSR1, &(struct sigaction){.sa_handler = wait_in_handler}, NULL);
  sigaction(SIGUSR2, &(struct sigaction){.sa_handler = wait_in_handler, .sa_flags = SA_ONSTACK}, NULL);
}

/* Like a library that is loaded after a migration, this asks the current CPU. */
static int use_avx512_if_available(void) {
  unsigned features = 0, unused[3];
  __get_cpuid_count(7, 0, &unused[0], &features, &unused[1], &unused[2]);
  if (features & bit_AVX512F) __asm__ volatile("vpternlogd $255, %zmm15, %zmm15, %zmm15; vmovdqa64 %zmm15, %zmm31; kxnorw %k1, %k1, %k1");
  return (features & bit_AVX512F) != 0;
}

static unsigned cpu_model(void) {
  unsigned model = 1;
  __asm__ volatile("cpuid" : "+a"(model) : : "rbx", "rcx", "rdx");
  return model;
}

int main(int count, char **arguments) {
  const char *place = arguments[count - 1];
  long double x87 = 2.5;
  long pid = getpid();
  int has_avx = __builtin_cpu_supports("avx"), is_wide = strcmp(place, "wide") == 0, is_in_handler = is_wide || strcmp(place, "handler") == 0;
  use_signal_stack(strcmp(place, "small") == 0 ? 3000 : 65536);
  if (strcmp(place, "resolver") == 0 && slowly_bound() != 42) return 1;
  unsigned first_model = cpu_model(), leaves = strcmp(place, "away") == 0;
  if (!has_avx) memcpy(after + 2, before + 2, 2 * sizeof *after);
  fesetround(FE_UPWARD);

  __asm__ volatile("fldt %0; movdqu %1, %%xmm9" : : "m"(x87), "m"(before));
  if (has_avx) __asm__ volatile("vmovdqu %0, %%ymm9" : : "m"(before));
  if (is_wide) __asm__ volatile("vinserti64x4 $1, %ymm9, %zmm9, %zmm20; vpxor %xmm9, %xmm9, %xmm9");
  if (is_in_handler) call_kernel(SYS_kill, pid, SIGUSR1, 0);
  else if (!leaves) wait_for_go();
  while (leaves && cpu_model() == first_model) {}
  if (is_wide) __asm__ volatile("vextracti64x4 $1, %zmm20, %ymm9");
  __asm__ volatile("fstpt %0; movdqu %%xmm9, %1" : "=m"(x87), "+m"(after));
  if (has_avx) __asm__ volatile("vmovdqu %%ymm9, %0" : "=m"(after));

  volatile double value = 1.25;
  volatile char stack[4096];
  for (size_t i = 0; i < sizeof stack; i++) stack[i] = 1;
  int has_avx512 = use_avx512_if_available();
  long rounded = lrint(value);
  /* A process can return only with registers that its home has. */
  if (leaves && has_avx512) __asm__ volatile("vzeroupper; vpxord %zmm31, %zmm31, %zmm31; kxorw %k1, %k1, %k1");
  for (size_t i = 0; i < sizeof stack; i++)
    if (stack[i] != 1) return puts("the loader has overwritten the stack");
  printf("%ld %ld %ld %ld %.1Lf %ld %.3f\n", after[0], after[1], after[2], after[3], x87, rounded, exp(value));
  return 0;
}
