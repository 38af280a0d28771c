/* Chooses each task's command from the lines of a --multi-prog file, which MultiProgram.java has parsed. */
#define _GNU_SOURCE
#include "step.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static char *expand(const char *pattern, long rank, long offset) {
  char *word;
  size_t size;
  FILE *out = open_memstream(&word, &size);
  if (!out) fail("out of memory");
  for (; *pattern; pattern++) {
    if (*pattern != '%' || *++pattern == '%') fputc(*pattern, out);
    else fprintf(out, "%ld", *pattern == 't' ? rank : offset);
  }
  fclose(out);
  return word;
}

/* Returns the rank's position in the program's list, or -1. */
static long offset_of(const struct program *program, long rank) {
  char *remaining = format("%s", program->ranks);
  for (long offset = 0; remaining; offset++)
    if (atol(strsep(&remaining, ",")) == rank) return offset;
  return -1;
}

char **command_of(const struct plan *plan, long rank) {
  for (long index = 0; index < plan->program_count; index++) {
    long offset = offset_of(&plan->programs[index], rank);
    if (offset < 0) continue;
    char **command = NULL;
    for (char **word = plan->programs[index].words; *word; word++) append(&command, expand(*word, rank, offset));
    for (char **argument = plan->command + 1; *argument; argument++) append(&command, *argument);
    return command;
  }
  return plan->command;
}
