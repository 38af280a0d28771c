/* Spends its time in a restartable sequence, and reports whether one has continued after Linux had forgotten it. */
#include <stdio.h>
#include <sys/rseq.h>
#include <unistd.h>

static long is_forgotten(struct rseq *thread) {
  long rounds = 10000000;
  __asm__ volatile(
      ".pushsection .data; .balign 32; 9: .long 0, 0; .quad 1f, 2f - 1f, 3f; .popsection\n"
      "lea 9b(%%rip), %%rax; mov %%rax, %[sequence]\n"
      "1: cmpq $0, %[sequence]; je 2f; dec %[rounds]; jnz 1b\n"
      "2: jmp 4f; .long %c[signature]\n"
      "3: xor %[rounds], %[rounds]\n"
      "4:"
      : [rounds] "+r"(rounds), [sequence] "+m"(thread->rseq_cs)
      : [signature] "i"(RSEQ_SIG)
      : "rax", "cc");
  return rounds;
}

int main(void) {
  struct rseq *thread = (struct rseq *)((char *)__builtin_thread_pointer() + __rseq_offset);
  int forgotten = 0;
  if (!__rseq_size) return 1;
  puts("ready");
  fflush(stdout);
  while (access("go", F_OK) < 0) forgotten += is_forgotten(thread) != 0;
  printf("forgotten: %d\n", forgotten);
  return 0;
}
