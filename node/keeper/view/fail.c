/* Reports a failure to the daemon. */
#define _GNU_SOURCE
#include "view.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static int output = STDOUT_FILENO;
static const char *line_prefix = "";

void redirect_failures(int descriptor, const char *prefix) {
  output = descriptor;
  line_prefix = prefix;
}

_Noreturn void fail(const char *context, const char *fix) {
  dprintf(output, "%s%s: %s\t%s\n", line_prefix, context, strerror(errno), fix ? fix : "");
  _exit(1);
}
