/* Prints hardware random numbers once it has left, so that a replay differs. */
#include <immintrin.h>
#include <stdio.h>

__attribute__((target("rdrnd"))) int main(void) {
  for (unsigned long long number;;) {
    for (volatile long i = 0; i < 10000000; i++) continue;
    _rdrand64_step(&number);
    dprintf(1, "%llx\n", number);
  }
}
