/* A library whose IFUNC resolver waits for the file "go", so that a checkpoint finds the loader's trampoline on the stack. */
#include "wait.h"

static int answer(void) { return 42; }

static __typeof__(answer) *resolve(void) {
  wait_for_go();
  return answer;
}

int slowly_bound(void) __attribute__((ifunc("resolve")));
