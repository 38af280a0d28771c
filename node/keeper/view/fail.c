/* Reports a failure to the daemon, which reads stdout. */
#define _GNU_SOURCE
#include "view.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

_Noreturn void fail(const char *context, const char *fix) {
  dprintf(STDOUT_FILENO, "%s: %s\t%s\n", context, strerror(errno), fix ? fix : "");
  _exit(1);
}
