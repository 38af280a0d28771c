/*
 * Creates the file "ready" and waits for the file "go", with values in x87, SSE and (if available) AVX registers and a
 * changed rounding mode. Then it prints them, and calls functions that glibc binds lazily and selects by CPU.
 */
#include <fenv.h>
#include <math.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>

int main(void) {
  static const struct timespec interval = {0, 50000000};
  static const long before[4] = {11, 22, 33, 44};
  static long after[4];
  long double x87 = 2.5;
  int has_avx = __builtin_cpu_supports("avx");
  if (!has_avx) memcpy(after + 2, before + 2, 2 * sizeof *after);
  fesetround(FE_UPWARD);
  __asm__ volatile(
      "fldt %[x87]; movdqu %[before], %%xmm9; test %[avx], %[avx]; jz 1f; vmovdqu %[before], %%ymm9\n"
      "1: mov %[mknod], %%eax; mov %[ready], %%rdi; mov $0600, %%esi; syscall\n"
      "2: mov %[sleep], %%eax; mov %[interval], %%rdi; xor %%esi, %%esi; syscall\n"
      "mov %[access], %%eax; mov %[go], %%rdi; xor %%esi, %%esi; syscall; test %%eax, %%eax; jnz 2b\n"
      "fstpt %[x87]; movdqu %%xmm9, %[after]; test %[avx], %[avx]; jz 3f; vmovdqu %%ymm9, %[after]\n"
      "3:"
      : [x87] "+m"(x87), [after] "+m"(after)
      : [before] "m"(before), [avx] "r"(has_avx), [ready] "r"("ready"), [go] "r"("go"), [interval] "r"(&interval),
        [mknod] "i"(SYS_mknod), [sleep] "i"(SYS_nanosleep), [access] "i"(SYS_access)
      : "rax", "rdi", "rsi", "rcx", "r11", "xmm9", "memory");
  volatile double value = 1.25;
  long rounded = lrint(value);
  printf("%ld %ld %ld %ld %.1Lf %ld %.3f\n", after[0], after[1], after[2], after[3], x87, rounded, exp(value));
  return 0;
}
