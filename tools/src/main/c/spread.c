/*
 * Starts mosrun --spread without a JVM, because its command must be a local process with the caller's descriptors and
 * terminal. mosd-spread runs the command, and later runs mosrun again with the same options as its broker (SlotBroker.java).
 */
#define _GNU_SOURCE
#include "spread.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* SpreadOptions.java has the same limit and options. */
enum { WORKERS_MAX = 4096, STATUS_TOOL_FAILED = 125, STATUS_NOT_EXECUTABLE = 126, STATUS_NOT_FOUND = 127 };
static const char *const BROKER_OPTIONS[][2] = {{"-r", "--on"}, {"-j", "--among"}, {"-J", "--job"}, {"--node", "--node"}, {"--key-dir", "--key-dir"}};

struct request {
  int is_spread, uses_shell;
  const char *workers;
  char **option_end, **command;
};

static char *format(const char *pattern, ...) {
  char *text;
  va_list arguments;
  va_start(arguments, pattern);
  if (vasprintf(&text, pattern, arguments) < 0) exit(STATUS_TOOL_FAILED);
  va_end(arguments);
  return text;
}

/* Returns the option's value, or NULL for another word. Advances to the value if that is a word of its own. */
static const char *value_of(char ***word, const char *short_name, const char *long_name) {
  const char *text = **word;
  size_t length = strlen(long_name);
  if (strcmp(text, short_name) == 0 || strcmp(text, long_name) == 0) return (*word)[1] ? *++*word : NULL;
  if (strncmp(text, long_name, length) == 0 && text[length] == '=') return text + length + 1;
  return strlen(short_name) == 2 && strncmp(text, short_name, 2) == 0 ? text + 2 : NULL;
}

static int read_option(char ***word, struct request *request) {
  const char *workers;
  if (strcmp(**word, "--spread") == 0) return request->is_spread = 1;
  if (strcmp(**word, "-c") == 0) return request->uses_shell = 1;
  if ((workers = value_of(word, "-P", "--parallel"))) {
    long count = strtol(workers, NULL, 10);
    request->workers = format("%ld", count);
    return strspn(workers, "0123456789") == strlen(workers) && count >= 1 && count <= WORKERS_MAX;
  }
  for (size_t i = 0; i < sizeof BROKER_OPTIONS / sizeof *BROKER_OPTIONS; i++)
    if (value_of(word, BROKER_OPTIONS[i][0], BROKER_OPTIONS[i][1])) return 1;
  return 0;
}

static int parse(char **word, struct request *request) {
  for (; *word && **word == '-' && strcmp(*word, "--") != 0; word++)
    if (!read_option(&word, request)) return 0;
  request->option_end = word;
  request->command = *word && **word == '-' ? word + 1 : word;
  return request->is_spread && *request->command && **request->command;
}

static void prepend(const char *name, const char *value, const char *separator) {
  const char *old = getenv(name);
  setenv(name, old && *old ? format("%s%s%s", value, separator, old) : value, 1);
}

/* ExportedEnvironment.java removes the effect of these from the jobs that the command submits. */
static void set_worker_count(const char *install_dir, const char *count) {
  setenv("MOSEY_SPREAD_WORKERS", count, 1);
  setenv("PATH", "/usr/local/bin:/usr/bin:/bin", 0);
  prepend("PATH", format("%s/share/spread/bin", install_dir), ":");
  prepend("PYTHONPATH", format("%s/share/spread/python", install_dir), ":");
  prepend("PARALLEL", format("-j%s", count), " ");
  setenv("R_TESTS", format("%s/share/spread/workers.R", install_dir), 0);
}

void run_if_spread(const char *install_dir, int argc, char **argv) {
  struct request request = {0};
  if (getenv("MOSEY_SPREAD_BROKER") || !parse(argv + 1, &request)) return;
  if (request.workers) set_worker_count(install_dir, request.workers);
  char *shell[] = {"/bin/sh", "-c", request.command[0], NULL};
  char **command = request.uses_shell && !request.command[1] ? shell : request.command;
  char **words = calloc((size_t)argc + 16, sizeof *words), **next = words;
  if (!words) exit(STATUS_TOOL_FAILED);
  *next++ = format("%s/lib/node/native/mosd-spread", install_dir);
  *next++ = "run";
  *next++ = format("%d", (int)(request.option_end - argv) + 2);
  *next++ = format("%s/bin/mosrun", install_dir);
  for (char **option = argv + 1; option < request.option_end; option++) *next++ = *option;
  *next++ = "--";
  *next++ = *command;
  for (char **word = command; *word; word++) *next++ = *word;
  execv(*words, words);
  fprintf(stderr, "mosrun: running everything on this machine, because %s\n",
          errno == ENOENT ? "--spread needs x86-64" : format("%s cannot be run: %s", *words, strerror(errno)));
  execvp(*command, command);
  int error = errno;
  fprintf(stderr, "mosrun: %s: %s\n", *command, error == ENOENT ? "command not found" : strerror(error));
  exit(error == ENOENT ? STATUS_NOT_FOUND : STATUS_NOT_EXECUTABLE);
}
