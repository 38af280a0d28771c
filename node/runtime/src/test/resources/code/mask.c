/* Prints whether glibc's string functions have touched AVX-512's registers, and a checksum of results of libm and libmvec. */
#define _GNU_SOURCE
#include <immintrin.h>
#include <math.h>
#include <stdio.h>
#include <string.h>
#include <wchar.h>

enum { AVX512_STATE = 0xe0 };

__m512d _ZGVeN8v_sin(__m512d), _ZGVeN8v_exp(__m512d), _ZGVeN8v_log(__m512d);

static char text[1 << 16], copy[sizeof text];
static wchar_t wide[1024];

static int uses_avx512(void) {
  size_t sum = 0;
  for (size_t size = 1; size < sizeof text; size *= 3) {
    memset(text, 'a', size);
    memcpy(copy, text, size);
    memmove(copy + 1, copy, size);
    strcpy(copy, text);
    wmemset(wide, L'a', size % 1024);
    sum += strlen(text) + strnlen(text, size) + wcslen(wide) + !strchr(text, 'b') + !strrchr(text, 'b') + !memchr(text, 'b', size) +
           !memrchr(text, 'b', size) + !strstr(text, "ab") + !strcmp(text, copy) + !strcasecmp(text, copy) + !memcmp(text, copy, size);
  }
  return sum && (_xgetbv(1) & AVX512_STATE);
}

__attribute__((target("avx512f"))) static unsigned long checksum(void) {
  unsigned long sum = 0, bits[2];
  for (double x = 0.001; x < 100; x += 0.001) {
    __m512d vector = _mm512_set1_pd(x);
    double results[] = {sin(x) + exp(-x) + pow(x, x / 50), _ZGVeN8v_log(_ZGVeN8v_exp(_ZGVeN8v_sin(vector)))[0]};
    memcpy(bits, results, sizeof bits);
    sum = sum * 31 + bits[0] + 7 * bits[1];
  }
  return sum;
}

int main(void) {
  if (!__builtin_cpu_supports("avx512vl")) return puts("no AVX-512") < 0;
  const char *registers = uses_avx512() ? "used" : "unused";
  printf("%s %lx\n", registers, checksum());
}
